-- PostGIS.

create extension postgis schema theme;
create table site (id bigint primary key, at geometry(Point, 4326));
insert into site select id, ST_Point(10 + pick(id, 100000) / 5e4 + 1e-6, 50 + pick(-id, 100000) / 5e4 + 1e-6, 4326) from ticket where id % 4 = 0;
create index on site using gist (at);
create index on site using gist ((at::geography));
create table district as select x * 10 + y id, ST_Buffer(ST_Point(10.1 + x / 5.0, 50.1 + y / 5.0, 4326), 0.09) area
  from generate_series(0, 9) x, generate_series(0, 9) y;
analyze site, district;

-- workload: within a distance
-- parameters
select 10 + pick(g, 200) / 100.0, 50 + pick(-g, 200) / 100.0 from generate_series(1, :calls / 2) g;
-- timed
select count(*) from site where ST_DWithin(at::geography, ST_Point($1, $2, 4326)::geography, 3000);

-- workload: nearest
-- parameters
select 10 + pick(g, 200) / 100.0, 50 + pick(-g, 200) / 100.0 from generate_series(1, :calls / 2) g;
-- timed
select id from site order by at <-> ST_Point($1, $2, 4326) limit 5;

-- workload: points in polygons
select d.id, count(*) from district d join site on ST_Contains(area, at) group by 1 order by 1;

-- workload: projections and formats
select round(sum(ST_X(ST_Transform(at, 3857))) / 1000), sum(length(ST_AsGeoJSON(at, 6))) from site;

-- workload: overlays
select round(ST_Area(ST_Union(ST_Buffer(at, 0.03)))::numeric, 2) from site where id % 200 = 0;

-- workload: index built
create table fresh as select * from site;
-- timed
create index on fresh using gist (at);
-- check
select count(*) from fresh where at && ST_MakeEnvelope(10, 50, 10.5, 50.5, 4326);
