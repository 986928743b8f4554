-- The schema of shop.py. All tables but `product` are keyed by tenant.

create table product(id int primary key, name text not null, price numeric(10,2) not null);

create table customer(tenant int, id int, email text not null, balance numeric(14,2) not null default 0, note text,
  primary key (tenant, id), unique (tenant, email));

create table orders(tenant int, id bigserial, customer int not null, placed timestamptz not null default now(), note text,
  primary key (tenant, id), foreign key (tenant, customer) references customer);
create index on orders(tenant, customer, placed);

create table line(tenant int, order_id bigint, n int, product int not null references product, amount int not null, note text,
  primary key (tenant, order_id, n), foreign key (tenant, order_id) references orders);

create function checkout(t int, c int, p int) returns void language plpgsql as $$
declare o bigint; cost numeric;
begin
  select price into cost from product where id = p;
  insert into orders(tenant, customer) values (t, c) returning id into o;
  insert into line values (t, o, 1, p, 1);
  insert into line values (t, o, 2, p + 1, 1);
  update customer set balance = balance - cost where tenant = t and id = c;
end $$;
