"""The forum's rows, loaded and deleted in short transactions. Both go on from what the database has."""

import random
from dataclasses import dataclass

import psycopg

from compare.forum import CATEGORIES, REPLY, Forum
from compare.report import progress
from compare.server import Server
from compare.soak.clients import transact

ROWS_PER_TOPIC = {"account": 2, "topic": 1, "post": 8, "notice": 4}
# On disk, with indexes and with posts of 1,000 characters.
BYTES_PER_TOPIC = 10_500
BATCH_TOPICS = 250
BATCHES_PER_MESSAGE = 100
NOISE = random.Random(1).randbytes(66_000)

# Rows refer to any of those that are there by the end of their batch.
INSERTS = {
    "account": "(id, email, name, bio) select g, g || '@example.org', md5(g::text), md5(g || 'a') || md5(g || 'b')",
    "topic": f"(id, category_id, account_id, title) select g, 1 + mod(g, {CATEGORIES}), {{account}}, md5(g::text)",
    "post": """(id, topic_id, account_id, body)
        select g, (g + 7) / 8, {account}, encode(substr(%(noise)s, mod(g * 1009, 64000)::int + 1, 500), 'hex')""",
    "notice": "(id, account_id, post_id) select g, {account}, 2 * g",
}
ANY_ACCOUNT = "1 + abs(mod(hashint8(g), 2 * %(last)s::int8))"


@dataclass(frozen=True)
class Data:
    topics: int

    @staticmethod
    def of_size(megabytes: int) -> "Data":
        return Data(megabytes * 1_000_000 // BYTES_PER_TOPIC)

    def create(self, server: Server) -> None:
        forum = Forum("", "prepared", large=False, topics=self.topics, uuid=False, skewed=False)
        server.reset_database()
        server.psql(forum.schema(), f"insert into category select g, md5(g::text) from generate_series(1, {CATEGORIES}) g")
        server.psql(*(f"select setval('{table}_id_seq', {rows * self.topics})" for table, rows in ROWS_PER_TOPIC.items()))

    def load(self, server: Server) -> None:
        loaded = int(server.psql("select coalesce(max(id), 0) from topic"))
        with psycopg.connect(server.url()) as session, psycopg.connect(server.url(), autocommit=True) as client:
            for first in range(loaded, self.topics, BATCH_TOPICS):
                last = min(first + BATCH_TOPICS, self.topics)
                values = {"first": first, "last": last, "noise": NOISE}
                for table, rows in ROWS_PER_TOPIC.items():
                    source = f"generate_series({rows} * %(first)s::int8 + 1, {rows} * %(last)s::int8) g"
                    session.execute(f"insert into {table} {INSERTS[table].format(account=ANY_ACCOUNT)} from {source}", values)
                session.commit()

                # A forum grows while it is used, and placement learns only from small commits.
                transact(client, REPLY, last)
                if first % (BATCH_TOPICS * BATCHES_PER_MESSAGE) == 0:
                    progress(f"{first / self.topics:.0%} loaded")
        server.psql("analyze")

    def delete_a_third(self, server: Server) -> None:
        """The oldest five twelfths of posts and notices, which are 12 of a topic's 15 rows."""
        deleted, end = int(server.psql("select min(id) from post")) // ROWS_PER_TOPIC["post"], self.topics * 5 // 12
        with psycopg.connect(server.url()) as session:
            for first in range(deleted, end, BATCH_TOPICS):
                for table in ("notice", "post"):
                    bounds = [ROWS_PER_TOPIC[table] * topic for topic in (first, min(first + BATCH_TOPICS, end))]
                    session.execute(f"delete from {table} where id > %s and id <= %s", bounds)
                session.commit()

    def digest(self, server: Server) -> str:
        """Of what the clients never change."""
        columns = {"account": "email", "topic": "title", "post": "body", "notice": "account_id::text"}
        sums = "select count(*), sum(hashtext({}) # id) from {} where id <= {}"
        return server.psql(*(sums.format(columns[table], table, rows * self.topics) for table, rows in ROWS_PER_TOPIC.items()))

    def replies(self, server: Server) -> set[int]:
        """Their number by each of the four tables that a reply writes."""
        counters = [f"select sum(posts) from {table}" for table in ("account", "topic")]
        rows = [f"select count(*) from {table} where id > {ROWS_PER_TOPIC[table] * self.topics}" for table in ("post", "notice")]
        return set(map(int, server.psql(*counters, *rows).split()))
