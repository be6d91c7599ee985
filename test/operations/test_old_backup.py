"""A backup that the build of cluster version 4 took of its golden data directory."""
import base64
import json
import zipfile

from harness import ROOT, rest
from harness.server import standalone

GOLDEN = ROOT / "test/it/src/test/golden/version-4"


def test_backup_of_an_earlier_format_is_restored_and_not_changed(tmp_path):
    backups = tmp_path / "backups"
    with zipfile.ZipFile(GOLDEN / "backup.zip") as archive:
        archive.extractall(backups)

    def files():
        return {path: path.read_bytes() for path in backups.rglob("*") if path.is_file()}

    before = files()
    settings = "rootCoord.dmlChannelNum=2", "proxy.maxVectorFieldNum=32"
    with standalone(tmp_path / "server", *settings, token="root:Milvus") as server:
        server.run("restore", "--from", backups)
        server.await_idle()
        reads = [read for read in map(json.loads, (GOLDEN / "reads.jsonl").read_text().splitlines())
                 if read["route"] in ("entities/query", "users/describe", "collections/list")]
        assert len(reads) > 20
        for read in reads:
            headers = {"Accept-Type-Allow-Int64": "true", "Authorization": "Basic " + base64.b64encode(read["user"].encode()).decode()}
            assert rest.call(server.uri, read["route"], read["body"], headers) == read["data"], read["body"]
    assert files() == before
