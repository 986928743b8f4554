//! Fragments as releases have sent them, with the output that their senders can read
//! (`testdata/forms/fragment`). Neither may change; `UPDATE=1` only adds those of new queries.

use super::Db;
use crate::pushdown::FragmentHost;
use base::Pushdown;
use std::fmt::Write;

const QUERIES: &[&str] = &[
    "select id, name, pay, team::int8, team > 1 from people where pay + 1 > 0 or name is null",
    "select name from people where upper(name) like 'A%' and not team = any (array[7, 8])",
    "select id from people where case when pay > 1 then coalesce(team, 0) else 1 end in (1, 2)",
    "select id from people where (pay > 1) is true and nullif(team, 3) is distinct from 9",
    "select count(*), sum(pay), avg(team), min(name), max(pay), stddev(team::float8) from people",
    "select team + 1, count(*) filter (where pay > 1), bool_and(id > 0) from people group by 1",
    "select date '2026-01-01' + team, timestamp '2026-01-01' + team * interval '1 day', \
     pay::float8, count(*) from people group by 1, 2, 3",
    "select name from people order by pay desc nulls last limit 1",
];

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[test]
fn kept_fragments_give_their_kept_output() {
    let mut db = Db::new();
    db.store.lock().has_long_pages = true;
    db.run("insert into people values (1, 'ann', 1, 2.5), (2, null, 2, null), (3, 'bo', 1, 10)");
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testdata/forms/fragment");
    let mut kept = std::fs::read_to_string(path).unwrap_or_default();

    for query in QUERIES {
        if !kept.contains(query) {
            assert!(testkit::is_update(), "no kept fragment: {query}");
            db.run(query);
            let (fragment, output) = db.store.lock().fragment.take().expect(query);
            writeln!(kept, "{} {} {query}", hex(&fragment), hex(&output)).unwrap();
            std::fs::write(path, &kept).unwrap();
        }
    }

    let table = base::layout::index_prefix(100, base::layout::PRIMARY_INDEX);
    for line in kept.lines() {
        let mut words = line.split(' ');
        let (fragment, output) = (words.next().unwrap(), words.next().unwrap());
        let byte = |at: usize| u8::from_str_radix(&fragment[at..at + 2], 16).unwrap();
        let fragment: Vec<u8> = (0..fragment.len()).step_by(2).map(byte).collect();

        // Release 0.3.1 may add a list of the slots whose large values it does not need, behind one of runtime filters.
        for unread in [&[][..], &[0, 1, 0]] {
            let fragment = [&fragment[..], unread].concat();
            let mut run = FragmentHost.start(&fragment).expect(line);
            let store = db.store.lock();
            for (key, value) in store.rows.iter().filter(|(key, _)| key.starts_with(&table)) {
                run.push(key, value).unwrap();
            }
            assert_eq!(hex(&run.finish().unwrap()), output, "{line}");
        }
    }
}
