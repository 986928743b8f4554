import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Set;
import java.util.UUID;

/** Moves money between two accounts, exactly once for each transfer, while nodes fail. */
public class Transfer {
    private static final String URL = System.getenv().getOrDefault(
        "JDBC_URL", "jdbc:postgresql://127.0.0.1:5433,127.0.0.1:5434,127.0.0.1:5435/postgres?user=postgres");
    private static final int TRANSFERS = 100;
    private static final int ATTEMPTS = 30;

    /** Serialization failure, deadlock, unknown outcome, shutdown, no majority. Class 08 is a lost connection. */
    private static final Set<String> RETRYABLE =
        Set.of("40001", "40P01", "40003", "57P01", "57P03", "08001", "08003", "08006");

    private static Connection connection;

    public static void main(String[] args) throws SQLException, InterruptedException {
        for (int number = 1; number <= TRANSFERS; number++) {
            transfer(1, 2, 10);
            System.out.println("transfer " + number + " is done");
            // Leaves time to kill a node.
            Thread.sleep(150);
        }
        connection.close();
    }

    private static void transfer(int source, int target, int amount) throws SQLException, InterruptedException {
        // One key for all attempts: after 40003 or a lost connection, one may have committed.
        var key = UUID.randomUUID();
        for (int number = 1; ; number++) {
            try {
                attempt(key, source, target, amount);
                return;
            } catch (SQLException error) {
                rollback();
                if (number == ATTEMPTS || !RETRYABLE.contains(String.valueOf(error.getSQLState()))) throw error;
                System.out.println("retrying after " + error.getSQLState());
                Thread.sleep((long) (Math.random() * Math.min(2000, 10L << number)));
            }
        }
    }

    private static void attempt(UUID key, int source, int target, int amount) throws SQLException {
        if (connection == null || connection.isClosed()) {
            // The driver takes the first node that answers.
            connection = DriverManager.getConnection(URL);
            connection.setAutoCommit(false);
        }

        var insert = "INSERT INTO transfers VALUES (?, ?, ?, ?) ON CONFLICT (id) DO NOTHING";
        var update = "UPDATE accounts SET balance = balance + ? WHERE id = ?";
        execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
        if (execute(insert, key, source, target, amount) == 1) {
            execute(update, -amount, source);
            execute(update, amount, target);
        }
        connection.commit();
    }

    private static void rollback() throws SQLException {
        try {
            if (connection != null) connection.rollback();
        } catch (SQLException lost) {
            connection.close();
        }
    }

    private static int execute(String sql, Object... values) throws SQLException {
        try (var statement = connection.prepareStatement(sql)) {
            for (int at = 0; at < values.length; at++) statement.setObject(at + 1, values[at]);
            return statement.executeUpdate();
        }
    }
}
