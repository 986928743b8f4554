//! PostGIS on three nodes: what searches read, and dumps to and from a PostgreSQL that has it.

use crate::check::{problems, run};
use crate::common::{Cluster, connect_to, rows, value};
use crate::postgres::Postgres;
use crate::rows_read::{EXPLAIN, read_in_plan};
use crate::upgrade::{cluster_of_the_previous_release, wait_for_version};
use crate::version_18::tools::{Tools, assert_same};

const PLACES: &str = "CREATE EXTENSION postgis;
    CREATE TABLE place (id int PRIMARY KEY, at geometry(Point, 4326), near geography(Point), land geometry);
    INSERT INTO place SELECT g, p, p, ST_Expand(p, 0.1 * (1 + g % 5)) FROM generate_series(1, 20000) g,
        ST_Point(g * 7919::bigint % 35993 / 100.0 - 180, g::bigint * g % 17989 / 100.0 - 90, 4326) p;
    CREATE INDEX ON place USING gist (at); CREATE INDEX ON place USING gist (near); CREATE INDEX ON place USING gist (land);
    CREATE INDEX ON place USING gist (ST_Transform(ST_Scale(at, 1, 0.5), 3857));
    CREATE TABLE kind AS SELECT generate_series(0, 3) AS kind; CREATE TABLE stop AS SELECT at FROM place WHERE id <= 50;
    CREATE TABLE plain AS TABLE place";

/// `$` stands for the table.
const SEARCHES: &[&str] = &[
    "SELECT id FROM $ WHERE at && ST_MakeEnvelope(10, 10, 18, 18, 4326) ORDER BY id",
    "SELECT id FROM $ WHERE ST_DWithin(near, 'POINT(179.9 5)', 500000) ORDER BY id",
    "SELECT id FROM $ WHERE ST_DWithin('POINT(10 89.9)', near, 50000) ORDER BY id",
    "SELECT id FROM $ WHERE ST_Intersects(land, 'SRID=4326;LINESTRING(0 0,8 8)') ORDER BY id",
    "SELECT id FROM $ WHERE ST_DWithin(ST_Transform(ST_Scale(at, 1, 0.5), 3857), ST_Point(0, 0, 3857), 300000) ORDER BY id",
    "SELECT id FROM $ ORDER BY at <-> ST_Point(3, 4, 4326) LIMIT 10",
    "SELECT id FROM $ ORDER BY near <-> 'POINT(-179.99 60)' LIMIT 10",
    "SELECT b.id FROM $ a JOIN $ b ON ST_Contains(a.land, b.at) WHERE a.id < 20 AND a.id > 10 ORDER BY 1",
    // Casts to the type of the column.
    "SELECT id FROM $ WHERE ST_DWithin(near::geography, 'POINT(5 5)', 500000) ORDER BY id",
    "SELECT id FROM $ ORDER BY at::geometry <-> ST_Point(3, 4, 4326) LIMIT 10",
    // Points that subqueries name.
    "WITH q AS (SELECT ST_Point(3, 4, 4326) p) SELECT id FROM $, q ORDER BY at <-> p LIMIT 10",
    "SELECT id FROM (VALUES (3, 4)) q (x, y), $ JOIN kind ON kind = id % 4 ORDER BY land <-> ST_Point(x + 0.1, y, 4326) LIMIT 3",
    // The index is out of reach once its table is joined with `kind`.
    "SELECT p.id FROM kind JOIN $ p ON kind = p.id % 4 JOIN stop s ON ST_DWithin(p.at, s.at, 1) ORDER BY 1",
    // It is within reach behind a view, and in each part of a union.
    "SELECT n FROM kind JOIN (SELECT id AS n, at AS spot FROM $) p ON kind = n % 4 JOIN stop ON ST_DWithin(spot, at, 1) ORDER BY 1",
    "SELECT id FROM stop s LEFT JOIN (SELECT id, at FROM $ UNION ALL SELECT -id, at FROM $) p ON ST_DWithin(p.at, s.at, 0.5) ORDER BY 1",
];

#[tokio::test]
async fn searches_read_few_rows_and_filters_run_on_the_shards() {
    let cluster = Cluster::start(3).await;
    let (first, client) = (cluster.client(0).await, cluster.client(2).await);
    first.batch_execute(PLACES).await.unwrap();
    let split = "SELECT sharddb.split_table('place', 7000); ALTER TABLE plain ADD PRIMARY KEY (id); ANALYZE";
    first.batch_execute(split).await.unwrap();

    for search in SEARCHES {
        let (indexed, scanned) = (search.replace('$', "place"), search.replace('$', "plain"));
        let found = rows(&client, &indexed).await;
        assert!(!found.is_empty(), "{search}");
        assert_eq!(found, rows(&client, &scanned).await, "{search}");

        let (read, plan) = read_in_plan(&client, &format!("{EXPLAIN} {indexed}")).await;
        assert!(read < 1000, "{plan}");
    }

    let extent = "SELECT ST_EstimatedExtent('place', 'at')::text = ST_Extent(at)::text FROM plain";
    assert_eq!(value(&client, extent).await, "t");

    // In one pass, the edges of these circles would cross too often.
    let alike = "SELECT abs(ST_Area(ST_Buffer(ST_Collect(at), 150)) - ST_Area(ST_Union(ST_Buffer(at, 150)))) < 1e-3
        FROM plain WHERE id <= 3000";
    assert_eq!(value(&client, alike).await, "t");

    // Shards count only rows that they have filtered themselves.
    let scan = "EXPLAIN SELECT count(*) FROM plain WHERE ST_Area(ST_Buffer(land, 1)) > 9";
    let plan = rows(&client, scan).await.concat().join("\n");
    assert!(plan.contains("Partial"), "{plan}");
}

/// Districts side by side, as shapes of PostGIS and as polygons of PostgreSQL.
const DISTRICTS: &str = "CREATE EXTENSION postgis;
    CREATE TABLE district AS SELECT x * 100 + y AS id, ST_Buffer(ST_Point(x / 20.0, 45 + y / 20.0), 0.025) AS shape,
        polygon(circle(point(x, y), 0.5)) AS outline FROM generate_series(1, 40) x, generate_series(1, 40) y;
    CREATE INDEX ON district USING gist (shape); CREATE INDEX ON district USING gist (outline); ANALYZE";

/// Each finds the district 2121. With the rows that it reads by keys that have sizes.
const OF_A_POINT: [(&str, u64); 3] = [
    ("SELECT id FROM district WHERE ST_Contains(shape, ST_Point(1.051, 46.052))", 1),
    ("SELECT id FROM district WHERE outline @> point(21.1, 21.2)", 1),
    ("SELECT id FROM district ORDER BY shape <-> ST_Point(1.051, 46.052) LIMIT 1", 6),
];

#[tokio::test]
async fn an_index_of_the_last_release_works_and_reindex_narrows_its_searches() {
    let mut cluster = cluster_of_the_previous_release(1).await;
    run(&cluster.client(0).await, DISTRICTS).await;
    cluster.roll(0, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    wait_for_version(&cluster, base::Version::LATEST.0).await;

    let (client, mut read) = (cluster.client(0).await, Vec::new());
    let mirror = "UPDATE district SET shape = ST_Reverse(ST_Translate(shape, 0.001, 0)), outline = polygon(box(outline))";
    for rebuild in ["", "REINDEX TABLE CONCURRENTLY district"] {
        run(&client, rebuild).await;
        run(&client, &format!("{mirror} WHERE id % 7 = 0")).await;
        assert!(problems(&client, "district").await.is_empty());

        for (search, _) in OF_A_POINT {
            assert_eq!(rows(&client, search).await, [["2121"]], "{search}");
            read.push(read_in_plan(&client, &format!("{EXPLAIN} {search}")).await.0);
        }
    }
    assert!(read[0] > 10, "{read:?}");
    assert!(
        read[3..].iter().zip(OF_A_POINT).all(|(read, (_, most))| *read <= 2 * most),
        "{read:?}"
    );
}

const SHOP: &str = "CREATE SCHEMA gis; CREATE EXTENSION postgis SCHEMA gis; SET search_path = public, gis;
    INSERT INTO spatial_ref_sys (srid, proj4text) VALUES (910001, '+proj=laea +lat_0=47 +lon_0=11 +datum=WGS84 +units=m');
    CREATE TABLE shop (id int PRIMARY KEY, at geometry(PointZ, 4326) CHECK (ST_Z(at) > 0), near geography(Point),
        areas geometry[], bounds box2d, x float8 GENERATED ALWAYS AS (ST_X(at)) STORED, way geometry DEFAULT 'LINESTRING EMPTY');
    INSERT INTO shop VALUES (1, 'POINT(12 48 1)', 'POINT(190 5)', '{POINT EMPTY:\"POLYGON((0 0,1 0,1 1,0 0))\"}', 'BOX(1 2,3 4)');
    CREATE INDEX ON shop USING gist (at gist_geometry_ops_nd); CREATE INDEX ON shop USING gist ((at::geography));
    CREATE INDEX ON shop USING gist (ST_Transform(at, 3857)); CREATE UNIQUE INDEX ON shop (near);
    CREATE VIEW near AS SELECT ST_Union(ST_Buffer(at, 1)) AS land, ST_Extent(at) FROM shop
        WHERE at && ST_MakeEnvelope(0, 0, 50, 50, 4326) AND ST_DWithin(near, near, 5) AND at = way AND near >= near";

#[tokio::test]
async fn dumps_load_in_both_directions() {
    let Some(postgres) = Postgres::start() else { return };
    let (cluster, tools) = (Cluster::start(3).await, Tools::of_15());
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("dump.sql").display().to_string();
    let servers = [postgres.url(), cluster.url(1)];
    for server in &servers {
        connect_to(server).await.unwrap().batch_execute(SHOP).await.unwrap();
    }
    let dumps = servers.each_ref().map(|url| tools.dump("pg_dump", url, &[]));
    assert_same(&dumps[1], &dumps[0]);

    for (dump, server) in dumps.iter().zip(servers.iter().rev()) {
        std::fs::write(&file, dump).unwrap();
        tools.run("psql", server, &["-Xq", "-vON_ERROR_STOP=1", "-c", "CREATE DATABASE copy"]);
        let copy = crate::backup::in_database(server, "copy");
        tools.run("psql", &copy, &["-Xq", "-vON_ERROR_STOP=1", "-f", &file]);
        assert_same(&tools.dump("pg_dump", &copy, &[]), dump);

        let moved = "SELECT gis.ST_AsText(gis.ST_Transform(at, 910001), 0) FROM shop";
        assert_eq!(
            value(&connect_to(&copy).await.unwrap(), moved).await,
            "POINT Z (74627 111655 1)"
        );
    }
}
