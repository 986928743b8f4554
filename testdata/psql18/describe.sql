-- psql's \d family on schema.sql, except for sizes and the constructors of ranges.
\d
\d+ "Shop".*
\d+ public.*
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
\df+ public.[^s]*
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
\du+ shop*|pg_maintain|pg_create_subscription
\dv
\dx
\dX
\dy+
\l shop
\sf towns
\sf pair_up
\sv docs
