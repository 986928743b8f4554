-- psql's \d family on schema.sql, except for sizes.
\d
\d+ (public|"Shop").*
\d pg_class
\d pg_stat_io
\da
\daS any_value
\dA+ btree
\dAc+ btree integer
\dAf+ hash integer
\dAo+ btree bool_ops
\dAp+ gin array_ops
\db
\dc+
\dconfig+ transaction_timeout
\dC+ pair|bytea
\dd
\ddp
\dD+
\des+
\det+
\deu+
\dew+
\dE
\df+
\df+ uuidv7|jsonb_strip_nulls
\dF+ finder
\dFd+ words
\dFp+
\dFt+
\di
\dl+
\dL+
\dm
\dn+
\do+
\dO+
\dOS pg_c_utf8|unicode
\dp (public|"Shop").*
\dPn
\drds shop*
\drg shop*
\dRp+
\dRs+
\ds
\dt
\dT+
\du+ shop*|pg_*
\dv
\dx
\dX
\dy+
\l shop
\sf towns
\sf pair_up
\sv docs
