"""A forum as Rails, Django or Prisma make it: plain ids, an index for each foreign key, blocks sent statement by statement."""

from dataclasses import dataclass
from pathlib import Path

from compare.application import Application, Transaction, without_queries

CATEGORIES = 50
ZIPF_EXPONENT = 1.1
MIX = "eight pages and a reply"

# Scripts use the random accounts `a` and `b`, topic `t` and post `p`.
LOGIN = "select * from account where email = :a || '@example.org';"

PAGE = """select * from account where id = {a};
select t.*, c.name from topic t join category c on c.id = t.category_id where t.id = {t};
select p.*, a.name from post p join account a on a.id = p.account_id where p.topic_id = {t} order by p.created_at limit 20;
select count(*) from notice where account_id = {a} and not seen;"""

INSERT = "insert into post(topic_id, account_id, body) values ({t}, {a}, 'hello') returning id;"

EDIT = """begin;
select * from post where id = {p};
update post set body = md5(body), updated_at = now() where id = {p};
commit;"""

REPLY = """begin;
select * from topic where id = {t};
insert into post(topic_id, account_id, body) values ({t}, {a}, 'hello') returning id as post \\gset
update topic set posts = posts + 1, updated_at = now() where id = {t};
update account set posts = posts + 1 where id = {a};
select count(*) from post where topic_id = {t};
insert into notice(account_id, post_id) values ({b}, {post});
commit;"""


@dataclass(frozen=True)
class Forum(Application):
    """Each topic has two accounts, eight posts and four notices."""

    topics: int
    uuid: bool
    skewed: bool

    def key(self, number: str) -> str:
        return f"md5(({number})::text)::uuid" if self.uuid else number

    def bind(self, script: str) -> str:
        # In simple queries pgbench inserts values as they are.
        post = "':post'" if self.uuid and self.protocol == "simple" else ":post"
        return script.format(post=post, **{name: self.key(f":{name}") for name in "abtp"})

    def schema(self) -> str:
        text = Path(__file__).with_suffix(".sql").read_text()
        return text.replace("bigserial", "uuid default gen_random_uuid()").replace("bigint", "uuid") if self.uuid else text

    def inserts(self) -> list[str]:
        def insert(table: str, rows: int, **values: str) -> str:
            values |= {"id": self.key("g")} if self.uuid else {}
            columns, expressions = ", ".join(values), ", ".join(values.values())
            return f"insert into {table}({columns}) select {expressions} from generate_series(1::int8, {rows}) g"

        def text(parts: int) -> str:
            return " || ".join(f"md5(g || '-{part}')" for part in range(parts))

        topics, accounts = self.topics, 2 * self.topics
        account, author = self.key(f"1 + g * 7919 % {accounts}"), self.key(f"1 + abs(hashint8(g) % {accounts})")
        return [
            insert("category", CATEGORIES, name=text(1)),
            insert("account", accounts, email="g || '@example.org'", name=text(1), bio=text(3)),
            insert("topic", topics, category_id=self.key(f"1 + g % {CATEGORIES}"), account_id=account, title=text(2)),
            insert("post", 8 * topics, topic_id=self.key(f"1 + g * 7907 % {topics}"), account_id=author, body=text(4)),
            insert("notice", 4 * topics, account_id=account, post_id=self.key("g * 2")),
        ]

    def transactions(self) -> dict[str, Transaction]:
        page, reply = self.bind(PAGE), self.bind(REPLY)
        mix = "\n".join([LOGIN, *[self.choose_keys() + page] * 8, reply])
        return {
            "read by index": Transaction(LOGIN),
            "page of four queries": Transaction(page, client_trips=4),
            "insert": Transaction(self.bind(INSERT), writes=True),
            "edit, a block of two": Transaction(self.bind(EDIT), writes=True, client_trips=4),
            "reply, a block of six": Transaction(reply, writes=True, client_trips=8, in_growth=True),
            MIX: Transaction(mix, writes=True, client_trips=41, in_growth=True),
        }

    def choose_keys(self) -> str:
        def choose(rows: int) -> str:
            # All nodes have the same popular rows, which are no neighbours.
            return f"1 + permute(random_zipfian(1, {rows}, {ZIPF_EXPONENT}), {rows}, 1)" if self.skewed else f"random(1, {rows})"

        per_topic = {"a": 2, "b": 2, "t": 1, "p": 8}
        return "".join(f"\\set {name} {choose(rows * self.topics)}\n" for name, rows in per_topic.items())

    def variables(self, _node: int, _nodes: int) -> str:
        return self.choose_keys()

    def placement_load(self) -> tuple[str, int]:
        return self.transactions()[MIX].script, 5

    def writer(self) -> str:
        return without_queries(self.bind(REPLY))
