create table category(id bigserial primary key, name text not null);
create table account(id bigserial primary key, email text not null unique, name text not null, posts int not null default 0, bio text);
create table topic(id bigserial primary key, category_id bigint not null references category, account_id bigint not null references account,
  title text not null, posts int not null default 0, updated_at timestamptz not null default now());
create table post(id bigserial primary key, topic_id bigint not null references topic, account_id bigint not null references account,
  body text not null, created_at timestamptz not null default now(), updated_at timestamptz not null default now());
create table notice(id bigserial primary key, account_id bigint not null references account, post_id bigint not null references post,
  seen bool not null default false);
create index on topic(category_id, updated_at);
create index on topic(account_id);
create index on post(topic_id, created_at);
create index on post(account_id);
create index on notice(account_id);
create index on notice(post_id);
