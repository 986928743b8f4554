//! Compression of table files, and the memory of their cache.

use storage::{Durability, Engine, EngineOptions, Keyspace, WriteBatch};

#[test]
fn the_last_level_gets_zstd() {
    let directory = tempfile::tempdir().unwrap();
    let engine = Engine::open(directory.path(), &EngineOptions::default()).unwrap();
    let value = |row: u64| {
        format!("{:032x}", u128::from(row).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835))
    };
    for _ in 0..2 {
        let mut batch = WriteBatch::new();
        (0..20_000_u64)
            .for_each(|row| batch.put(Keyspace::Data, &row.to_be_bytes(), value(row).as_bytes()));
        engine.write(batch, Durability::Buffered).unwrap();
        engine.compact(Keyspace::Data, &[], &[u8::MAX]);
    }

    // LZ4 cannot shorten random digits.
    let size = engine.property("rocksdb.live-sst-files-size").unwrap();
    assert!((1..20_000 * 32).contains(&size), "{size}");

    drop(engine);
    let engine = Engine::open(directory.path(), &EngineOptions::default()).unwrap();
    assert_eq!(
        engine.get(Keyspace::Data, &7_u64.to_be_bytes()).unwrap().unwrap()[..],
        *value(7).as_bytes()
    );
}

#[test]
fn the_block_cache_borrows_what_the_other_caches_leave() {
    let directory = tempfile::tempdir().unwrap();
    let options = EngineOptions {
        cache_bytes: 16 << 20,
        lent_cache_bytes: 48 << 20,
        ..EngineOptions::default()
    };
    let engine = Engine::open(directory.path(), &options).unwrap();
    let capacity = || engine.property("rocksdb.block-cache-capacity").unwrap();
    let own = capacity();
    engine.balance_caches();
    assert!((3 * own..=4 * own).contains(&capacity()));
}

#[test]
fn indexes_are_whole_only_while_they_fit_into_the_block_cache() {
    let directory = tempfile::tempdir().unwrap();
    let options = EngineOptions { cache_bytes: 1 << 20, ..EngineOptions::default() };
    let engine = Engine::open(directory.path(), &options).unwrap();
    let key = |row: u64| [row.to_be_bytes(), [0; 8]].concat();

    let are_partitioned_with = |rows: u64| {
        for _ in 0..2 {
            let mut batch = WriteBatch::new();
            (0..rows).for_each(|row| batch.put(Keyspace::Data, &key(row), b"value"));
            engine.write(batch, Durability::Buffered).unwrap();
            engine.compact(Keyspace::Data, &[], &[u8::MAX]);
            engine.reclaim();
        }
        assert!(engine.get(Keyspace::Data, &key(rows - 1)).unwrap().is_some());

        let files = std::fs::read_dir(directory.path().join("store")).unwrap();
        let paths = files.map(|file| file.unwrap().path());
        let tables = paths.filter(|path| path.extension().is_some_and(|own| own == "sst"));
        let largest = tables.filter_map(|path| std::fs::read(path).ok()).max_by_key(Vec::len);
        let name = b"partitionedfilter.";
        largest.unwrap().windows(name.len()).any(|bytes| bytes == name)
    };
    assert_eq!([20_000, 200_000].map(are_partitioned_with), [false, true]);
}
