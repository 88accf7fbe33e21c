"""A move and a backup from Kafka over TLS and SASL, by a user with only the rights that the manual lists."""
from support import secured_node
from support.node import eventually
from support.secured_node import PASSWORD, SECURITY, Secured, acl, await_metadata, create_topics, succeed
from system.mirror.rig import Rig, require

TO_READ = ["Read Topic:orders", "Describe Topic:*", "DescribeConfigs Topic:orders", "Describe Group:*", "Describe Cluster",
           "DescribeConfigs Cluster"]
TO_MIRROR = ["Alter Cluster", "Create Topic:orders", "Read Topic:orders", "Alter Topic:orders", "AlterConfigs Topic:orders",
             "Describe Topic:*", "Read Group:*", "Describe TransactionalId:*"]
TO_GO_BACK = ["Write Topic:orders", "Delete Topic:orders", "Alter Topic:orders", "Read Group:*",
              "Write TransactionalId:highwater-mirror-back-*"]
TO_RESTORE = ["Alter Cluster", "AlterConfigs Cluster", "Read Group:restored.billing",
              *(f"{operation} Topic:restored.orders" for operation in ("Create", "Read", "AlterConfigs"))]


def login(rig: Rig, node: Secured, user: str) -> str:
    name = f"{user}-{node.ports['SASLTLS']}.properties"
    (rig.directory / name).write_text(
        f"security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location={node.authority.cert}\nsasl.mechanism=PLAIN\n"
        f'sasl.jaas.config={SECURITY}.plain.PlainLoginModule required username="{user}" password="{PASSWORD}";\n')
    return name


def grant(node: Secured, user: str, rights: list[str]) -> None:
    with node.connect("admin") as admin:
        succeed(admin, "CreateAcls", creations=[acl(user, right) for right in rights])
        await_metadata(admin)


def run(rig: Rig) -> dict[str, object]:
    kafka = rig.enter_context(secured_node.start(None, rig.directory / "old", ["reader"]))
    highwater = rig.enter_context(secured_node.start(rig.binary, rig.directory / "new", ["restorer", "copier", "nobody"]))
    for node, user, rights in (kafka, "reader", TO_READ), (highwater, "copier", TO_MIRROR):
        with node.connect("admin") as admin:
            create_topics(admin, "barrier")
        grant(node, user, rights)
    old, new = rig.cli(kafka.address("SASLTLS")), rig.cli(highwater.address("SASLTLS"))
    old_admin, new_admin = (f"--timeout 60 --command-config {login(rig, node, 'admin')}" for node in (kafka, highwater))
    source = f"--source {old.bootstrap} --source-config {login(rig, kafka, 'reader')}"
    link = f"{source} --topics orders --command-config {login(rig, highwater, 'copier')}"
    old.run(f"produce orders --transactional-id shop {old_admin}", b"a\nb\n")
    old.run(f"consume orders -g billing -n 1 --follow {old_admin}")
    old.run(f"quotas set --user shop producer_byte_rate=123456 {old_admin}")

    old.run(f"backup create backup --topics orders --command-config {login(rig, kafka, 'reader')}")
    grant(highwater, "restorer", TO_RESTORE)
    new.run(f"restore backup --prefix restored. --quotas --command-config {login(rig, highwater, 'restorer')}")
    new.run(f"mirror copy-acls {source} {new_admin}")
    require(new.run(f"consume restored.orders -g restored.billing -n 1 {new_admin}") == "b\n", "the backup of Kafka was not restored")
    require("123456" in new.run(f"quotas list {new_admin}"), "the quota was not restored")

    denied = new.run(f"mirror check {source} --topics orders --command-config {login(rig, highwater, 'nobody')}", exit_code=1)
    for right in ("Alter on the cluster", "Create on topic", "Read on topic", "Alter on topic", "AlterConfigs on topic",
                  "Describe on all topics", "Read on group", "transactions in the destination"):
        require(right in denied, f"the check has missed '{right}': {denied}")

    rig.copier(new, f"run {link} --interval 1s")
    rig.catch_up(new, link)
    old.run(f"topics add-partitions orders 2 {old_admin}")
    old.run(f"configs set topic orders retention.bytes=987654321 {old_admin}")
    eventually("the mirror follows the configs", lambda: "987654321" in new.run(f"configs show topic orders {new_admin}"), pause=0.5)
    require("ACLs may hide transactions" in new.run(f"mirror check {link}", exit_code=1), "the check has missed a right")
    new.run(f"mirror promote {link} --quiet-period 1s", exit_code=1)
    grant(kafka, "reader", ["Describe TransactionalId:*"])
    lacking = [row["finding"] for row in new.json(f"mirror check {link}")[0] if row["subject"] == "way back"]
    require(len(lacking) == len(TO_GO_BACK), f"the check has found these rights missing for the way back: {lacking}")
    require(new.json(f"mirror copy-acls {source} {new_admin}")[0]["added"] == 1, "only the last ACL is newer than the first copy")
    require(new.json(f"mirror copy-quotas {source} {new_admin}")[0]["entities"] == 1, "the quota was not copied")
    new.run(f"mirror promote {link} --quiet-period 1s")
    require(new.run(f"consume orders -g billing -n 1 {new_admin}") == "b\n", "the group has not moved")

    new.run(f"produce orders -p 1 --transactional-id shop {new_admin}", b"c\nd\n")
    new.run(f"topics delete-records orders -p 1 --before 1 {new_admin}")
    grant(kafka, "reader", TO_GO_BACK)
    require("the user needs" not in new.run(f"mirror check {link}"), "the check asks for more rights than the manual")
    new.run(f"mirror back {link} --finish --quiet-period 1s")
    require(old.run(f"consume orders -g billing -n 1 {old_admin}") == "d\n", "the group or the log start has not moved back")
    return {"secured_partitions": len(new.json(f"mirror verify {link}")[0])}
