"""Commands that delete or replace something: on the wrong server, on an empty source, with too few grants, twice at once, and killed."""
import contextlib
import re
import shutil
import signal
import subprocess

import pytest

from harness import CallFailed, rest
from harness.backups import add_bulk
from harness.process import wait_for
from harness.server import standalone

WEST = "msgChannel.chanNamePrefix.cluster=west"
ROOT_TOKEN = "root:Milvus"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("server"), token=ROOT_TOKEN) as started:
        yield started


@pytest.fixture(scope="module")
def empty(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("empty"), WEST) as started:
        yield started


def importing(directory, collection, *names):
    file = directory / f"{names[0]}.csv"
    file.write_text("id,name\n" + "".join(f"{key},{name}\n" for key, name in enumerate(names)))
    return "import", file, "--collection", collection, "--model", "none", "--replace"


def add_user(server, name, *grants):
    server.rest("users/create", userName=name, password="Secret12")
    server.rest("roles/create", roleName=name)
    server.rest("users/grant_role", userName=name, roleName=name)
    for privilege, collection in grants:
        server.rest("roles/grant_privilege_v2", roleName=name, privilege=privilege, dbName="default", collectionName=collection)
    return f"{name}:Secret12"


def call_as(token, server, route, **body):
    return rest.call(server.uri, route, body, {"Authorization": f"Bearer {token}"}, server.call_timeout)


def names_in(server, collection, token=ROOT_TOKEN):
    rows = call_as(token, server, "entities/query", collectionName=collection, outputFields=["name"], consistencyLevel="Strong")
    return [row["name"] for row in rows]


def restart(server):
    server.kill()
    server.start()
    server.await_ready()


@contextlib.contextmanager
def suspended(server, arguments, condition):
    """Runs a command until `condition` holds, and yields its stopped process."""
    with subprocess.Popen(server.client_command(*arguments), env=server.environment | {"ELANUS_TOKEN": server.token},
                          stderr=subprocess.PIPE, text=True) as command:
        try:
            wait_for("the command's progress", condition, interval=0.001)
            command.send_signal(signal.SIGSTOP)
            yield command
        finally:
            command.kill()


def resume(command):
    command.send_signal(signal.SIGCONT)
    return command.communicate()[1]


def test_a_replacement_keeps_aliases_and_grants_also_on_a_secondary(server, tmp_path):
    server.run(*importing(tmp_path, "birds", "kite"))
    server.rest("aliases/create", collectionName="birds", aliasName="current")
    reader = add_user(server, "reader", ("Query", "birds"))
    editor = add_user(server, "editor", ("DatabaseAdmin", "*"), ("CollectionAdmin", "*"))
    with standalone(tmp_path / "west", WEST, token=ROOT_TOKEN) as secondary:
        server.run("replication", "add", "--target", secondary.uri)
        assert names_in(server, "current", reader) == ["kite"]
        server.run(*importing(tmp_path, "birds", "owl"), ELANUS_TOKEN=editor)
        assert names_in(server, "current", reader) == names_in(server, "birds", reader) == ["owl"]
        server.run("replication", "verify")
        server.run("replication", "remove", "--target", "west")
        restart(secondary)
        assert names_in(secondary, "current", reader) == ["owl"]
    server.run("undrop", "birds", "--as", "former")
    server.run("load", "former")
    assert names_in(server, "former") == ["kite"]


def test_a_replacement_needs_rows_and_privileges_and_spares_snapshots(server, tmp_path):
    server.run(*importing(tmp_path, "mine", "kite"))
    server.run(*importing(tmp_path, "secret", "salary"))
    for user, grant in ("thief", ("CollectionAdmin", "mine")), ("forger", ("CollectionAdmin", "secret")):
        with pytest.raises(CallFailed, match="403"):
            call_as(add_user(server, user, ("DatabaseAdmin", "*"), grant), server, "collections/replace",
                    collectionName="mine", successorName="secret")

    nothing, good = tmp_path / "nothing.parquet", tmp_path / "good.parquet"
    server.run("export", "mine", "--filter", "id < 0", "--output", nothing)
    assert "add --yes" in server.run("import", nothing, "--collection", "mine", "--replace", status=1).stderr
    good.write_text("rows")
    server.run("export", "mine", "--filter", "id < 0", "--output", good, "--force", status=1)
    assert good.read_text() == "rows"
    good.chmod(0o600)
    server.run("export", "mine", "--output", good, "--force")
    assert good.stat().st_mode & 0o777 == 0o600

    server.rest("jobs/snapshot/create", collectionName="mine", snapshotName="kept")
    assert "has snapshots" in server.run(*importing(tmp_path, "mine", "owl"), status=1).stderr
    assert names_in(server, "mine") == ["kite"]


def test_of_two_imports_the_later_one_completes(server, tmp_path):
    def staged():
        return [name for name in server.rest("collections/list") if name.startswith("twice__")]

    server.run(*importing(tmp_path, "twice", "old"))
    with suspended(server, importing(tmp_path, "twice", *["first"] * 100_000), staged) as first:
        assert names_in(server, "twice") == ["old"]
        server.run(*importing(tmp_path, "twice", "second"))
        assert "nothing was imported" in resume(first) and first.returncode == 1
    assert names_in(server, "twice") == ["second"] and not staged()


def test_a_replacement_does_not_undo_a_concurrent_change(server, tmp_path):
    def staged():
        return [name for name in server.rest("collections/list") if name.startswith("altered__")]

    server.run(*importing(tmp_path, "altered", "old"))
    with suspended(server, importing(tmp_path, "altered", *["new"] * 20_000), staged) as command:
        server.rest("collections/alter_properties", collectionName="altered", properties={"elanus.insert.onConflict": "error"})
        assert "was altered during the import" in resume(command) and command.returncode == 1
    assert names_in(server, "altered") == ["old"] and not staged()


def test_a_replacement_fails_without_the_privilege_to_keep_a_part(server, tmp_path):
    server.run(*importing(tmp_path, "parted", "old"))
    user = add_user(server, "loader", ("DatabaseAdmin", "*"), ("CollectionReadOnly", "*"),
                    *((privilege, "*") for privilege in ("Insert", "Upsert", "Delete", "CreateIndex", "Load")))
    server.run(*importing(tmp_path, "parted", "kite"), ELANUS_TOKEN=user)
    server.rest("partitions/create", collectionName="parted", partitionName="spring")
    assert "CreatePartition" in server.run(*importing(tmp_path, "parted", "owl"), status=1, ELANUS_TOKEN=user).stderr
    assert names_in(server, "parted") == ["kite"]


def test_a_replacement_does_not_publish_a_renamed_column(server, tmp_path):
    file = tmp_path / "staff.csv"
    file.write_text("id,name,ssn\n1,Ann,123\n")
    server.run("import", file, "--collection", "staff", "--model", "none", "--omit", "ssn")
    file.write_text("id,name,tax_id\n1,Ann,123\n")
    assert "--reselect" in server.run("import", file, "--collection", "staff", "--model", "none", "--replace", status=1).stderr


def test_commands_fail_on_the_wrong_server(server, empty):
    assert "is not a secondary" in empty.run("replication", "promote", "--yes", status=1).stderr
    assert "no collections" in server.run("migrate", "--from", empty.uri, status=1).stdout
    for command in ["add"], ["resync", "--yes"]:
        assert "requires no login" in server.run("replication", *command, "--target", empty.uri, status=1).stderr


def test_of_two_migrations_the_later_one_completes(server, tmp_path):
    with standalone(tmp_path / "source") as source:
        source.rest("collections/create", collectionName="both", dimension=2)
        source.rest("entities/insert", collectionName="both", data=[{"id": key, "vector": [1, 0]} for key in range(30_000)])
        source.run("load", "both")
        migrate = "migrate", "--from", source.uri, "--final"
        with suspended(server, migrate, lambda: "both" in server.rest("collections/list")) as first:
            server.run(*migrate)
            assert "has taken over" in resume(first)
    assert server.rows("both", ["count(*)"]) == [{"count(*)": 30_000}]


def test_a_link_stalls_while_its_secondary_requires_no_login(server, tmp_path):
    def link():
        return subprocess.run(server.client_command("replication", "status", "--token", ROOT_TOKEN), capture_output=True, text=True).stdout

    with standalone(tmp_path / "west", WEST, token=ROOT_TOKEN) as secondary:
        server.run("replication", "add", "--target", secondary.uri)
        secondary.command += ["--set", "common.security.authorizationEnabled=false", "--set", "elanus.security.allowUnprotected=true"]
        restart(secondary)
        wait_for("the link to stall", lambda: "requires no login" in link())
        assert "requires no login" in server.run("replication", "resync", "--target", "west", "--yes", status=1).stderr
        server.run("replication", "remove", "--target", "west")


def test_a_restored_primary_does_not_discard_its_newer_secondary_unasked(tmp_path):
    with standalone(tmp_path / "west", WEST) as secondary:
        with standalone(tmp_path / "lost") as lost:
            lost.run(*importing(tmp_path, "birds", "kite"))
            lost.run("backup", "--to", tmp_path / "nightly")
            lost.run("replication", "add", "--target", secondary.uri)
        with standalone(tmp_path / "restored") as restored:
            restored.run("restore", "--from", tmp_path / "nightly")
            assert "--force" in restored.run("replication", "resync", "--target", secondary.uri, "--yes", status=1).stderr

            restored.rest("collections/drop", collectionName="birds")
            restored.run(*importing(tmp_path, "other", "owl"))
            assert "this restored server lacks" in restored.run("backup", "--to", tmp_path / "nightly", "--keep", 1).stderr


def test_a_secondary_must_not_retain_dropped_collections(tmp_path):
    with standalone(tmp_path / "east") as primary, standalone(tmp_path / "west", WEST) as other:
        other.run(*importing(tmp_path, "dropped", "kite"))
        other.rest("collections/drop", collectionName="dropped")
        assert "retains dropped" in primary.run("replication", "add", "--target", other.uri, status=1).stderr
        other.run("undrop", "dropped")


def test_neither_an_overtaken_backup_nor_an_old_directory_damages_a_location(tmp_path):
    location = tmp_path / "nightly"
    nightly = "backup", "--to", location, "--keep", 1
    (location / "lost+found").mkdir(parents=True)
    location.chmod(0o755)
    with standalone(tmp_path / "server") as server:
        add_bulk(server, segments=30, rows=10)
        with suspended(server, nightly, lambda: list(location.glob("backup-running/*"))) as first:
            server.run(*nightly)
            assert "later backup" in resume(first)
        server.run("restore", "--from", location, "--verify")
        assert all((location / name).stat().st_mode & 0o77 == 0 for name in ("backup-files", "backup-manifests"))
        server.await_idle()
        shutil.copytree(server.data, tmp_path / "copy/data")  # Like a snapshot of the volume, without a restart of the original.
        server.run(*nightly)
        assert "within the data directory" in server.run("backup", "--to", server.data / "objects/nightly", status=2).stderr
    with standalone(tmp_path / "copy") as copy:
        assert "another copy" in copy.run(*nightly, status=1).stderr


def test_keep_retains_the_last_backup_with_rows_of_each_collection(tmp_path):
    def nightly():
        result = server.run("backup", "--to", location, "--keep", 1)
        kept = re.findall(r"keeping (\S+), because it is the last backup with rows of ([^;]+)", result.stderr)
        return {name: rows.split(", ") for name, rows in kept}

    def latest():
        return server.run("restore", "--from", location, "--list").stdout.split()[-1]

    location = tmp_path / "nightly"
    with standalone(tmp_path / "server") as server:
        for name in "deleted", "expired", "recreated", "partly", "dropped":
            server.rest("collections/create", collectionName=name, dimension=2)
            server.rest("entities/insert", collectionName=name, data=[{"id": key, "vector": [1, key]} for key in range(3)])
        assert nightly() == {}
        first = latest()
        server.rest("entities/delete", collectionName="deleted", filter="id >= 0")
        server.rest("collections/rename", collectionName="deleted", newCollectionName="renamed")
        server.rest("entities/delete", collectionName="partly", filter="id >= 1")
        server.rest("collections/alter_properties", collectionName="expired", properties={"collection.ttl.seconds": "1"})
        server.rest("collections/drop", collectionName="recreated")
        server.rest("collections/create", collectionName="recreated", dimension=2)
        wait_for("the rows to expire", lambda: not server.rows("expired"))
        assert sorted(nightly()[first]) == ["default.deleted", "default.expired", "default.recreated"]
        second = latest()

        # An emptied collection does not hide that all others are gone.
        for name in "expired", "recreated", "partly", "dropped":
            server.rest("collections/drop", collectionName=name)
        nightly()
        kept = nightly()
        assert kept.keys() == {first, second} and sorted(kept[second]) == ["default.dropped", "default.partly"]

        server.rest("entities/insert", collectionName="renamed", data=[{"id": 1, "vector": [1, 1]}])
        assert nightly() == {} and len(list((location / "backup-manifests").iterdir())) == 1

        # Neither the name nor the id remains, and the rows of another collection do not hide that.
        server.rest("collections/create", collectionName="late", dimension=2)
        server.rest("entities/insert", collectionName="late", data=[{"id": 1, "vector": [1, 1]}])
        server.rest("collections/create", collectionName="other", dimension=2)
        server.rest("entities/insert", collectionName="other", data=[{"id": 1, "vector": [1, 1]}])
        nightly()
        expected = {latest(): ["default.renamed", "default.late"]}
        server.rest("collections/drop", collectionName="renamed")
        server.rest("collections/create", collectionName="renamed", dimension=2)
        server.rest("collections/fields/add", collectionName="late",
                    schema={"fieldName": "until", "dataType": "Timestamptz", "nullable": True, "defaultValue": "2001-01-01T00:00:00Z"})
        server.rest("collections/alter_properties", collectionName="late", properties={"ttl_field": "until"})
        assert nightly() == expected
        server.rest("collections/rename", collectionName="renamed", newCollectionName="again")
        assert nightly() == nightly() == expected


def test_the_log_warns_while_the_public_password_works(server, empty):
    def warnings(of):
        return "".join(log.read_text() for log in of.data.glob("logs/*.log")).count("publicly known default password")

    wait_for("the warning", lambda: warnings(server))
    assert warnings(empty) == 0


def test_a_server_needs_the_channels_of_its_collections(tmp_path):
    with standalone(tmp_path, "log.level=warn") as server:
        server.rest("collections/create", collectionName="wide", dimension=2, params={"shardsNum": 16})
    assert " INFO " not in "".join(log.read_text() for log in server.data.glob("logs/*.log"))
    refused = subprocess.run([*server.command, "--set", "rootCoord.dmlChannelNum=2"], capture_output=True, text=True, timeout=120)
    assert refused.returncode == 1 and "at least 16" in refused.stderr


def test_an_empty_root_password_is_rejected(empty):
    refused = subprocess.run([empty.command[0], "check", "standalone", "--set", "common.security.defaultRootPassword="],
                             capture_output=True, text=True, timeout=120)
    assert refused.returncode != 0 and "must not be empty" in refused.stderr


def test_reads_return_the_last_row_of_an_insert_whatever_its_partition(server):
    def check():
        assert [row["tenant"] for row in server.rows("repeats", ["tenant"])] == [key + 2 for key in range(20)]
        hits = server.rest("entities/search", collectionName="repeats", data=[[1, 0]], limit=20, outputFields=["tenant"])
        assert sorted((hit["id"], hit["tenant"]) for hit in hits) == [(key, key + 2) for key in range(20)]
        hits = server.rest("entities/search", collectionName="repeats", data=[[1, 0]], limit=1, outputFields=["tenant"])
        assert [(hit["id"], hit["tenant"]) for hit in hits] == [(0, 2)]
        second = server.rest("entities/query", collectionName="repeats", filter="tenant in [10, 11]", outputFields=["tenant"])
        assert [(row["id"], row["tenant"]) for row in second] == [(8, 10), (9, 11), (10, 11), (11, 11)]
        assert server.rows("repeats", ["count(*)"]) == [{"count(*)": 60}]

    fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
              {"fieldName": "tenant", "dataType": "Int64", "isPartitionKey": True},
              {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]
    server.rest("collections/create", collectionName="repeats", schema={"fields": fields}, params={"shardsNum": 2},
                indexParams=[{"fieldName": "vector", "metricType": "L2"}], properties={"elanus.insert.onConflict": "allow"})
    rows = [{"id": key, "tenant": key + version, "vector": [1, 0]} for version in range(3) for key in range(20)]
    for _ in range(2):
        server.rest("entities/insert", "one-request", collectionName="repeats", data=rows)
    check()
    restart(server)
    check()
    server.rest("collections/flush", collectionName="repeats")
    server.await_idle()
    check()
    with pytest.raises(CallFailed, match="duplicate primary keys"):
        server.rest("entities/upsert", collectionName="repeats", data=rows)
