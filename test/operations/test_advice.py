"""Provokes the errors of verification, repair, backup and undrop that the other tests and the runbooks do not, and follows their advice."""
import contextlib
import http.server
import json
import os
import random
import re
import shutil
import subprocess
import threading
import time
from pathlib import Path

import pytest
from pymilvus import MilvusClient

from harness import ELANUS, SEED, CallFailed, rest
from harness.backups import add_bulk
from harness.network import lossy_proxy
from harness.operations import NEXT_RELEASE, WEST, create, flush, keys_of, offline, refusal, restart, segments
from harness.process import wait_for
from harness.server import standalone


def flushed_segment(server, name):
    flush(server, name)
    collection = server.rest("collections/describe", collectionName=name)["collectionID"]
    return next(server.data.glob(f"objects/segments/{collection}/*/*/compound"))


def damage(file):
    """Inverts a byte in the middle of the file's content, and returns the intact bytes."""
    intact = file.read_bytes()
    offset = len(intact.rstrip(b"\0")) // 2
    with open(file, "r+b") as out:
        out.seek(offset)
        out.write(bytes([intact[offset] ^ 255]))
    return intact


def test_advice_on_a_running_server(tmp_path):
    with standalone(tmp_path) as server:
        create(server, "notes", [1, 2])
        assert "Without --data" in offline("verify", "--data", server.data, status=1)
        server.run("backup", "--to", tmp_path / "backup")
        server.rest("jobs/snapshot/create", collectionName="notes", snapshotName="kept")
        damage(flushed_segment(server, "notes"))
        assert "run 'elanus verify'" in server.run("backup", "--to", tmp_path / "other", status=1).stderr
        assert "restore a backup, or run 'elanus repair'" in server.run("verify", status=1).stdout
        refused = server.run("repair", "--yes", status=1)
        assert "jobs/snapshot/drop" in refused.stderr and "run the command again" in refused.stdout
        server.rest("jobs/snapshot/drop", collectionName="notes", snapshotName="kept")
        server.run("repair", "--yes")
        wait_for("the health check", lambda: rest.get(f"{server.management_uri}/healthz"))

        server.rest("collections/drop", collectionName="notes")
        assert "'elanus undrop NAME --purge' erases" in server.run("restore", "--from", tmp_path / "backup", status=1).stderr
        assert "'elanus undrop' lists" in server.run("undrop", "other", status=1).stderr
        server.run("undrop", server.json("undrop")[0]["collectionName"], "--purge")
        assert "--list shows the names" in server.run("restore", "--from", tmp_path / "backup", "--name", "x", status=1).stderr
        name = server.run("restore", "--from", tmp_path / "backup", "--list").stdout.strip()
        server.run("restore", "--from", tmp_path / "backup", "--name", name)
        assert keys_of(server, "notes") == [1, 2]


def test_advice_on_repeating_the_deletes_of_a_lost_delta_log(tmp_path):
    with standalone(tmp_path, "dataCoord.compaction.enableAutoCompaction=false") as server:
        create(server, "notes", [1, 2])
        flushed_segment(server, "notes")
        server.rest("entities/delete", collectionName="notes", filter="id > 1")
        flush(server, "notes")
        damage(max(server.data.glob("objects/deltas/*/*/*")))  # The latest: a compaction may have replaced an earlier one.
        assert "loaded again" in server.run("repair", "--yes").stdout
        assert keys_of(server, "notes") == [1, 2]
        server.rest("entities/delete", collectionName="notes", filter="id > 1")
        restart(server)
        assert keys_of(server, "notes") == [1]


def test_commands_do_not_count_a_part_of_a_collection(tmp_path: Path) -> None:
    with standalone(tmp_path) as server:
        create(server, "notes", [1, 2])
        server.rest("partitions/create", collectionName="notes", partitionName="old")
        server.rest("entities/insert", collectionName="notes", partitionName="old", data=[{"id": 3, "vector": [1, 0]}])
        server.rest("partitions/release", collectionName="notes", partitionNames=["old"])
        assert "elanus load notes" in server.run("query", "notes", "--count", status=1).stderr
        assert "are released" in server.run("query", "notes").stderr
        assert [(each["rows"], each["exact"]) for each in server.json("collections")] == [(3, False)]
        server.run("export", "notes", "--output", tmp_path / "notes.parquet", status=1)
        server.run("load", "notes")
        assert server.run("query", "notes", "--count").stdout.strip() == "3"


def test_advice_on_a_segment_that_is_put_back_or_migrated_from_a_backup(tmp_path):
    with standalone(tmp_path / "east") as server, standalone(tmp_path / "west") as temporary:
        create(server, "notes", range(500))
        server.run("backup", "--to", tmp_path / "backup")
        restart(server)
        assert len(keys_of(server, "notes")) == 500
        damage(compound := flushed_segment(server, "notes"))
        assert "release and load" in server.run("verify", status=1).stdout
        for file in tmp_path.glob(f"backup/backup-files/*/{compound.parent.name}/*"):
            shutil.copy(file, compound.parent)
        for route in "release", "load":
            server.rest(f"collections/{route}", collectionName="notes")
        server.run("verify")
        assert len(keys_of(server, "notes")) == 500

        temporary.run("restore", "--from", tmp_path / "backup")
        assert len(keys_of(temporary, "notes")) == 500
        migrate = ["migrate", "--from", temporary.uri, "--collection", "notes", "--final"]
        assert "first rename or drop" in server.run(*migrate, status=1).stderr
        server.rest("collections/rename", collectionName="notes", newCollectionName="damaged")
        server.run(*migrate)
        assert len(keys_of(server, "notes")) == 500


def test_advice_on_versions_and_undrop(tmp_path):
    with standalone(tmp_path) as server:
        server.command.append(f"--set={NEXT_RELEASE}")
        restart(server)
        assert "run 'elanus upgrade'" in server.output()
        create(server, "notes", [1, 2])
        assert "add --yes" in server.run("upgrade").stdout
        server.run("upgrade", "--yes")

        server.rest("databases/create", dbName="shop")
        create(server, "notes", [3], dbName="shop")
        server.rest("collections/drop", dbName="shop", collectionName="notes")
        for route in "drop", "create":
            server.rest(f"databases/{route}", dbName="shop")
        assert "name the target database" in server.run("undrop", "shop.notes", status=1).stderr
        server.run("undrop", "shop.notes", "--as", "shop.notes")


def test_advice_of_a_server_that_refuses_to_start(tmp_path):
    def largest(pattern):
        return max((file for file in data.glob(pattern) if file.is_file()), key=lambda file: len(file.read_bytes().rstrip(b"\0")))

    def check_rows():
        restart(server)
        assert keys_of(server, "notes") == list(range(500))
        server.kill()

    backup = tmp_path / "backup"
    with standalone(tmp_path) as server:
        data = server.data
        create(server, "notes", range(500))
        server.stop()
        offline("verify", "--data", data)
        shutil.copytree(data, backup)
        check_rows()
        for pattern in "meta/rocks/CURRENT", "objects", "wal":
            file = max(data.glob(pattern))
            file.rename(tmp_path / "moved")
            assert re.search("put (it )?back", refusal(server), re.IGNORECASE), pattern
            shutil.rmtree(file, ignore_errors=True)
            (tmp_path / "moved").rename(file)
            check_rows()
        for pattern in "FORMAT", "meta/rocks/CURRENT", "meta/rocks/MANIFEST-*", "meta/rocks/*.log", "wal/**/*":
            damage(largest(pattern))
            assert re.search("restore .* a backup", refusal(server)), pattern
            shutil.rmtree(data)
            shutil.copytree(backup, data)
            check_rows()

        damage(largest("wal/**/*"))
        assert "'elanus repair --data DIR'" in refusal(server)
        advised = re.search("'elanus (repair .*)' says", offline("verify", "--data", data, status=1))[1].split()
        assert "add --yes" in offline(*advised, status=1)
        offline(*advised, "--yes")
        restart(server)
        assert keys_of(server, "notes") == []


@pytest.mark.parametrize("damages_an_input", [False, True])
@pytest.mark.parametrize("online", [False, True])
def test_a_repair_revives_the_inputs_of_a_compaction_whose_output_never_loaded(tmp_path, online, damages_an_input):
    def sealed_count():
        return sum(each.state_name == "Sealed" for each in client.list_loaded_segments("notes"))

    def damages_output_before_its_load():
        client.drop_collection("notes")
        create(server, "notes", [1])
        first_inputs.append(flushed_segment(server, "notes"))
        server.rest("entities/insert", collectionName="notes", data=[{"id": 2, "vector": [1, 2]}])
        flush(server, "notes")
        assert sealed_count() == 2
        inputs = set(segments(server))
        threading.Thread(target=client.compact, args=["notes"]).start()
        output = wait_for("the output", lambda: set(segments(server)) - inputs, interval=0).pop()
        os.truncate(f"{output}/compound", 0)
        failure = re.compile(f"file failed verification.*{os.path.basename(output)}")
        wait_for("the load", lambda: failure.search(server.output()) or sealed_count() == 1)
        return sealed_count() == 2

    with standalone(tmp_path, "dataCoord.compaction.enableAutoCompaction=false", "elanus.drop.retention.seconds=0") as server:
        client, first_inputs = MilvusClient(server.uri), []
        wait_for("damage that wins the race against the load", damages_output_before_its_load)
        if not online:
            server.stop()

        def repair(status):
            if online:
                return server.run("repair", "--yes", status=status).stdout
            return offline("repair", "--data", server.data, "--yes", status=status)

        if damages_an_input:
            first_inputs[-1].unlink()
        output = repair(status=int(damages_an_input))
        assert online or output.count("Recovered if intact: the 1 rows") == 2
        if damages_an_input:
            assert first_inputs[-1].parent.name in output and "Damage remains" in output
            assert "LOST: 1 rows" in repair(status=0)
        restart(server)
        assert keys_of(server, "notes") == ([2] if damages_an_input else [1, 2])


@pytest.mark.parametrize("kind", ["segments", "deltas"])
def test_a_file_in_the_place_of_another_is_damage(tmp_path, kind):
    with standalone(tmp_path, "dataCoord.compaction.enableAutoCompaction=false") as server:
        create(server, "notes", [1, 2])
        for key in 1, 2:
            server.rest("entities/insert", collectionName="notes", data=[{"id": 10 + key, "vector": [1, 0]}])
            server.rest("entities/delete", collectionName="notes", filter=f"id == {key}")
            flush(server, "notes")
        server.stop()
        first, second = sorted(server.data.glob(f"objects/{kind}/*/*/*"))
        shutil.copytree(second, first, dirs_exist_ok=True) if first.is_dir() else shutil.copy(second, first)
        assert first.name in offline("verify", "--data", server.data, status=1)
        restart(server)
        wait_for("the failed load", lambda: "file failed verification" in server.output())
        assert "run 'elanus verify'" in server.run("backup", "--to", tmp_path / "other", status=1).stderr


def test_a_repair_that_is_killed_can_be_run_again(tmp_path):
    with standalone(tmp_path) as server:
        add_bulk(server, segments=40, rows=10)
        server.stop()
        for file in sorted(server.data.glob("objects/segments/*/*/*/compound"))[:30]:
            damage(file)
        shutil.rmtree(server.data / "wal")
        server.data.rename(tmp_path / "damaged")
        rng, kills = random.Random(SEED), 0
        for _ in range(4):
            shutil.copytree(tmp_path / "damaged", server.data)
            with subprocess.Popen([ELANUS, "repair", "--data", server.data, "--yes"], stdout=subprocess.DEVNULL) as command:
                while command.poll() is None and not (server.data / "objects/.quarantine").exists():
                    time.sleep(0.001)
                time.sleep(rng.random() / 5 if kills else 0)
                command.kill()
            kills += command.returncode != 0
            offline("repair", "--data", server.data, "--yes")
            restart(server)
            assert int(server.rest("collections/get_stats", collectionName="bulk")["rowCount"]) == 100
            assert len(list(server.data.glob("objects/.quarantine/**/compound"))) == 30
            server.kill()
            shutil.rmtree(server.data)
        assert kills


def test_advice_on_a_damaged_primary(tmp_path):
    def insert(server, key):
        return server.rest("entities/insert", collectionName="notes", data=[{"id": key, "vector": [1, key]}])

    def fence():
        try:
            east.rest("entities/delete", collectionName="notes", filter="id == 0")
        except CallFailed as error:
            return str(error)

    with standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west:
        create(east, "notes", [1])
        create(west, "old", [9])
        assert "elanus replication resync" in east.run("replication", "add", "--target", west.uri, status=1).stderr
        kept = west.data / "objects/.quarantine/resync"
        kept.mkdir(parents=True)
        (kept / "backup-files").write_text("not a directory")
        resync = ["replication", "resync", "--target", west.uri, "--yes"]
        assert "delete .quarantine/resync/" in east.run(*resync, status=1).stderr
        shutil.rmtree(kept)
        east.run(*resync)

        damage(flushed_segment(east, "notes"))
        assert "promote a secondary instead" in east.run(*resync, status=1).stderr
        east.run("verify", status=1)
        west.run("replication", "promote", "--yes")
        east.run(*re.search("'elanus (replication remove .*?)'", wait_for("the fence", fence))[1].split())
        assert fence() is None
        insert(west, 2)
        west.run("replication", "resync", "--target", east.uri, "--yes")
        assert keys_of(east, "notes") == [1, 2]

        east.stop()
        damage(max(east.data.glob("objects/segments/*/*/*/compound")))
        assert "resync it from its primary" in offline("repair", "--data", east.data, "--yes")
        restart(east)
        west.run("replication", "resync", "--target", east.uri, "--yes")
        assert keys_of(east, "notes") == [1, 2]


def test_a_link_asks_for_a_resync_after_a_repair_of_the_wal(tmp_path):
    with standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west:
        east.run("replication", "add", "--target", west.uri)
        create(east, "notes", [1])
        for key in 2, 3, 4:
            east.rest("entities/insert", collectionName="notes", data=[{"id": key, "vector": [1, key], "text": f"row number {key}"}])
        east.kill()
        for file in east.data.glob("wal/*/*.wal"):
            file.write_bytes(file.read_bytes().replace(b"row number 3", b"row number ?"))
        assert "Kept: 3 unflushed rows" in offline("repair", "--data", east.data, "--yes")
        restart(east)
        assert keys_of(east, "notes") == [1, 2, 4]
        assert "a repair has removed records" in east.run("replication", "status", status=1).stdout
        east.run("replication", "resync", "--target", west.uri, "--yes")
        assert keys_of(west, "notes") == [1, 2, 4]


def test_advice_of_a_repair_that_cannot_proceed(tmp_path):
    with standalone(tmp_path) as server:
        create(server, "notes", [1])
        damage(compound := flushed_segment(server, "notes"))
        (obstacle := server.data / "objects/.quarantine").write_text("not a directory")
        assert "out of the object store, and repair again" in server.run("repair", "--yes", status=1).stderr
        compound.parent.rename(tmp_path / "moved")
        server.run("repair", "--yes")
        obstacle.unlink()

        server.put_object("words.txt", b"unusual")
        server.rest("file_resources/add", name="words", path="words.txt")
        server.stop()
        for file in server.data.glob("objects/**/*"):
            if file.is_file() and file.read_bytes() == b"unusual":
                damage(file)
        target = re.search("copy the original file to (.*), and run", offline("repair", "--data", server.data, "--yes", status=1))[1]
        with open(target, "wb") as copy:
            copy.write(b"unusual")
        offline("repair", "--data", server.data, "--yes")
        offline("verify", "--data", server.data)


def test_advice_on_an_outdated_wal(tmp_path):
    with standalone(tmp_path) as server:
        create(server, "notes", [1])
        server.stop()
        shutil.copytree(server.data / "wal", tmp_path / "outdated")
        restart(server)  # A start waits for a new generation of the store identity, but a request does not.
        create(server, "later", [2])
        for name in "notes", "later":
            flushed_segment(server, name)
        server.stop()
        shutil.rmtree(server.data / "wal")
        (tmp_path / "outdated").rename(server.data / "wal")
        assert "start once with --set elanus.storage.forceStart=true" in refusal(server)
        restart(server, "--set=elanus.storage.forceStart=true")
        restart(server)
        assert (keys_of(server, "notes"), keys_of(server, "later")) == ([1], [2])


def test_advice_on_a_log_that_ends_before_its_checkpoint(tmp_path):
    with standalone(tmp_path) as server:
        create(server, "notes", [1])
        server.stop()
        log = max((server.data / "wal").glob("*_*"), key=lambda each: sum(len(f.read_bytes().rstrip(b"\0")) for f in each.iterdir()))
        shutil.copytree(log, tmp_path / "outdated")
        restart(server)
        server.rest("entities/insert", collectionName="notes", data=[{"id": 2, "vector": [1, 2]}])
        flushed_segment(server, "notes")
        server.stop()
        shutil.copytree(server.data, tmp_path / "backup")
        shutil.rmtree(log)
        (tmp_path / "outdated").rename(log)
        assert re.search("ends before record .* restore the directory from a backup", refusal(server))
        shutil.rmtree(server.data)
        shutil.copytree(tmp_path / "backup", server.data)
        restart(server)
        assert keys_of(server, "notes") == [1, 2]


def test_advice_on_a_verification_that_the_secondary_does_not_know(tmp_path):
    def change_id(request):
        return re.sub(rb'("ComputeChecksums","id":)\d\d', rb"\g<1>10", request) if is_unknown else request

    is_unknown = True
    with (standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west,
          lossy_proxy(("127.0.0.1", west.port), lambda _: False, edit=change_id) as uri):
        create(east, "notes", [1])
        east.run("replication", "add", "--target", uri)
        assert "run it again" in east.run("replication", "verify", status=1).stderr
        is_unknown = False
        assert "matches" in east.run("replication", "verify").stdout


def test_advice_of_interrupted_commands(tmp_path):
    def is_restored(_):
        with contextlib.suppress(CallFailed):
            return west.rest("entities/delete", collectionName="bulk", filter="id in [-1]")

    class Proxy(http.server.BaseHTTPRequestHandler):
        """Outlives the coordinator, as the proxy of a cluster does."""

        def do_POST(self):
            data = west.rest(self.path.removeprefix("/v2/vectordb/"), **json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            if data.get("running"):
                restart(west)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"code": 0, "data": data}).encode())

    with standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west:
        add_bulk(east, segments=3)
        east.run("backup", "--to", tmp_path / "backup")
        with lossy_proxy(("127.0.0.1", west.port), is_restored, spared=0) as uri:
            assert "complete if the server accepts writes" in offline("restore", "--from", tmp_path / "backup", "--uri", uri, status=1)
        assert int(west.rest("collections/get_stats", collectionName="bulk")["rowCount"]) == 6000

        with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as proxy:
            threading.Thread(target=proxy.serve_forever, daemon=True).start()
            assert "has restarted; run the command again" in offline("verify", "--uri", f"127.0.0.1:{proxy.server_port}", status=1)
            west.run("verify")
            proxy.shutdown()


def test_advice_on_an_incomplete_copy(tmp_path):
    def is_lost(_):
        return is_cut and bool(segments(west))

    is_cut = True
    with (standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west,
          lossy_proxy(("127.0.0.1", west.port), is_lost, spared=0) as uri):
        add_bulk(east, segments=10, rows=10)
        with subprocess.Popen(east.client_command("replication", "add", "--target", uri)) as command:
            wait_for("the first segment", lambda: segments(west))
            command.kill()
        assert "resync it" in west.run("replication", "promote", "--yes", status=1).stderr
        with pytest.raises(CallFailed, match="initial copy is incomplete"):
            west.rest("collections/get_stats", collectionName="bulk")
        with pytest.raises(CallFailed, match="not loaded"):
            west.rows("bulk", ["count(*)"])
        is_cut = False
        east.run("replication", "resync", "--target", uri, "--yes")
        west.run("replication", "promote", "--yes")
        assert int(west.rest("collections/get_stats", collectionName="bulk")["rowCount"]) == 100
