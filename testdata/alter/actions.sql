-- What follows ALTER TABLE $T, a line each.

-- Types.
ALTER num TYPE bigint
ALTER num TYPE int USING num * 10
ALTER num TYPE int USING num / 100
ALTER num TYPE int USING nullif(num, 2)
ALTER num TYPE numeric(6, 1)
ALTER num TYPE text
ALTER num TYPE positive
ALTER num TYPE size
ALTER num TYPE date
ALTER num TYPE int USING id, ALTER id TYPE int USING num
ALTER num TYPE bigint USING length(name) + id * 10, DROP name
ALTER name TYPE varchar(20) COLLATE "C"
ALTER name TYPE varchar(50)
ALTER name TYPE varchar(2)
ALTER name TYPE text COLLATE "C"
ALTER name TYPE text COLLATE "en-x-icu"
ALTER name TYPE label
ALTER name TYPE citext
ALTER name TYPE char(5)
ALTER name TYPE varchar(20) COLLATE "C" USING upper(name)
ALTER name TYPE int USING ascii(name)
ALTER seen TYPE timestamptz
ALTER seen TYPE date
ALTER seen TYPE timestamp USING seen + interval '1 year'
ALTER doc TYPE jsonb
ALTER doc TYPE text
ALTER twice TYPE bigint
ALTER twice TYPE date

-- Other changes of a column.
ALTER num SET DEFAULT 7
ALTER num DROP DEFAULT
ALTER num SET NOT NULL
ALTER num DROP NOT NULL
ALTER num ADD GENERATED ALWAYS AS IDENTITY
ALTER num DROP IDENTITY IF EXISTS
ALTER twice DROP EXPRESSION
ALTER name SET STATISTICS 5
ALTER name SET STATISTICS -1
ALTER name SET STORAGE EXTERNAL
ALTER name SET STORAGE EXTENDED
RENAME num TO number
RENAME name TO title
DROP num
DROP num CASCADE
DROP name CASCADE
DROP seen CASCADE
DROP num CASCADE, ADD num bigint DEFAULT 3

-- New columns.
ADD extra int DEFAULT 5 NOT NULL CHECK (extra > 0)
ADD extra serial, ADD UNIQUE (extra, k)
ADD extra bigint DEFAULT rows_in('$L')
ADD extra size DEFAULT 9
ADD extra interval day DEFAULT '30'
ADD extra size GENERATED ALWAYS AS (num) STORED
ADD extra int CHECK (extra < high), ADD high int DEFAULT 4
ADD extra int REFERENCES t (id), ADD UNIQUE (id)
ADD IF NOT EXISTS num int CHECK (num < 0)

-- Constraints.
ADD CHECK (num < 20)
ADD CONSTRAINT dep CHECK (num > 0)
ADD CONSTRAINT limited CHECK (num < 20) NOT VALID
ADD PRIMARY KEY (num, k)
ADD UNIQUE (num, k)
ADD UNIQUE NULLS NOT DISTINCT (name, k)
ADD FOREIGN KEY (id, k) REFERENCES t (id, k), ADD UNIQUE (id, k)
ADD PRIMARY KEY USING INDEX dep
ALTER id TYPE bigint, ADD PRIMARY KEY USING INDEX dep
DROP CONSTRAINT dep
DROP CONSTRAINT IF EXISTS dep CASCADE
RENAME CONSTRAINT dep TO renamed
VALIDATE CONSTRAINT dep
ALTER CONSTRAINT dep DEFERRABLE INITIALLY DEFERRED

-- The table and its family. The comments name columns, so that the action meets what rests on those.
SET UNLOGGED -- dep
DETACH PARTITION middle -- num, name
DETACH PARTITION middle; ALTER TABLE t ATTACH PARTITION middle FOR VALUES IN (1, 2) -- num, name, seen, doc
NO INHERIT t -- num
NO INHERIT t; ALTER TABLE leaf INHERIT t -- num

-- Options of foreign tables.
ALTER num OPTIONS (column_name 'id')
OPTIONS (ADD fetch_size '2')
