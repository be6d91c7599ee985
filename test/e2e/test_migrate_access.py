"""Tests that the last pass of `elanus migrate` copies users, roles, grants and database properties.

Requires pymilvus. The test with a real Milvus also needs $MILVUS_SERVER: `milvus-server` of the PyPI package milvus.
"""
import base64
import json
import os
import urllib.error
import urllib.request

import grpc
import pytest
from pymilvus import Collection, CollectionSchema, DataType, FieldSchema, MilvusClient, Role, connections, db, utility
from pymilvus.grpc_gen import milvus_pb2, milvus_pb2_grpc

from harness import CallFailed, rest
from harness.process import Process, free_port, wait_for
from harness.server import standalone

# Milvus 2.3 predates most of MilvusClient.
pytestmark = pytest.mark.filterwarnings("ignore:.*ORM-style")
COLLECTIONS = [("default", "books"), ("shop", "orders"), ("shop", "prices")]
GRANTS = {"reader": [("CollectionReadOnly", "default", "books"), ("Query", "shop", "orders")],
          "writer": [("changes", "*", "*"), ("CreateDatabase", "*", "*")],
          "owner": [("All", "default", "*")],
          "public": [("GetStatistics", "shop", "prices")]}
USERS = {"ann": ["reader"], "bob": ["reader", "writer"], "cem": ["owner"], "dee": ["admin"], "eve": []}


def with_logins(directory):
    password = f"{directory.name}-secret"
    return standalone(directory, f"common.security.defaultRootPassword={password}", token=f"root:{password}")


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with with_logins(tmp_path_factory.mktemp("source")) as server:
        server.rest("databases/create", dbName="shop", properties={"database.max.collections": "7"})
        for database, name in COLLECTIONS:
            server.rest("collections/create", dbName=database, collectionName=name, dimension=2)
        server.rest("privilege_groups/create", privilegeGroupName="changes")
        server.rest("privilege_groups/add_privileges_to_group", privilegeGroupName="changes", privileges=["Insert", "Delete"])
        for role, grants in GRANTS.items():
            if role != "public":
                server.rest("roles/create", roleName=role)
            for privilege, database, name in grants:
                server.rest("roles/grant_privilege_v2", roleName=role, privilege=privilege, dbName=database, collectionName=name)
        server.rest("roles/revoke_privilege_v2", roleName="public", privilege="DescribeCollection", dbName="*", collectionName="*")
        for user, roles in USERS.items():
            server.rest("users/create", userName=user, password=f"{user}-password", description=f"about {user}")
            for role in roles:
                server.rest("users/grant_role", userName=user, roleName=role)
        yield server


def migrate(target, uri, token, *options, status=0):
    """Returns the messages of the last pass by kind and name."""
    results = target.json("migrate", "--from", uri, "--final", *options, status=status, MILVUS_TOKEN=token)
    assert "$2a$" not in str(results) and "secret" not in str(results)
    messages = {}
    for each in results:
        if "message" in each:
            key = each["kind"], each["name"]
            messages[key] = f"{messages.get(key, '')}{each['result']}: {each['message']}\n"
    return messages


def allowed(server, user):
    """Returns the requests that the server authorizes for a user with the source's password. None of them changes anything."""
    requests = [(route, database, name) for database, name in COLLECTIONS
                for route in ("entities/query", "entities/delete", "collections/describe", "collections/get_stats")]
    requests += [("users/list", "default", ""), ("databases/create", "default", "")]
    permitted = set()
    for route, database, name in requests:
        body = {"dbName": database} | ({"collectionName": name} if name else {}) | ({"filter": "id < 0"} if "entities" in route else {})
        try:
            response = rest.post(server.uri, route, body, {"Authorization": f"Bearer {user}:{user}-password"})
            assert response["code"] == 0 or "already exist" in response["message"], response
            permitted.add((route, database, name))
        except CallFailed as error:
            assert "403" in str(error), error
    return permitted


def grants(server, role):
    return {(each["privilege"], each["dbName"], each["objectName"]) for each in server.rest("roles/describe", roleName=role, dbName="*")}


def logins(server, user, password):
    """Returns whether gRPC, REST and the console accept a password."""
    token = base64.b64encode(f"{user}:{password}".encode()).decode()
    with grpc.insecure_channel(f"127.0.0.1:{server.port}") as channel:
        try:
            milvus_pb2_grpc.MilvusServiceStub(channel).ListDatabases(milvus_pb2.ListDatabasesRequest(), metadata=[("authorization", token)])
            accepted = [True]
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.UNAUTHENTICATED
            accepted = [False]
    for base in f"{server.uri}/v2/vectordb", f"{server.management_uri}/api/v1/_console/rest":
        try:
            request = urllib.request.Request(f"{base}/databases/list", b"{}", {"Authorization": f"Basic {token}"})
            with rest.HTTP.open(request, timeout=rest.TIMEOUT_SECONDS) as response:
                accepted.append(json.load(response)["code"] == 0)
        except urllib.error.HTTPError as error:
            assert error.code == 401
            accepted.append(False)
    return accepted


def test_every_user_keeps_the_password_and_exactly_the_privileges(source, tmp_path):
    with with_logins(tmp_path / "target") as target:
        assert migrate(target, source.uri, source.token) == {
            ("grant", "DescribeCollection on *.* to public"): "warning: revoked, because the source lacks it\n"}
        before = {user: allowed(source, user) for user in USERS}
        assert len(set(map(frozenset, before.values()))) == len(USERS)
        assert {user: allowed(target, user) for user in USERS} == before
        assert MilvusClient(target.uri, token=target.token).describe_user("ann") == MilvusClient(
            source.uri, token=source.token).describe_user("ann")
        assert MilvusClient(target.uri, token=target.token).describe_database("shop")["database.max.collections"] == "7"

        target.rest("users/drop", userName="ann")
        target.rest("users/revoke_role", userName="bob", roleName="writer")
        target.rest("roles/revoke_privilege_v2", roleName="reader", privilege="Query", dbName="shop", collectionName="orders")
        target.rest("roles/revoke_privilege_v2", roleName="public", privilege="IndexDetail", dbName="*", collectionName="*")
        target.rest("databases/drop_properties", dbName="shop", propertyKeys=["database.max.collections"])
        assert set(migrate(target, source.uri, source.token)) == {
            ("user", "ann"), ("user", "bob"), ("grant", "Query on shop.orders to reader"), ("grant", "IndexDetail on *.* to public"),
            ("database property", "database.max.collections of shop")}
        assert "ann" not in target.rest("users/list") and target.rest("users/describe", userName="bob") == ["reader"]
        assert all(grants(target, role) < grants(source, role) for role in ("reader", "public"))

        # Without the history, the target is as an interrupted run would leave it.
        history = [key for key in MilvusClient(target.uri, token=target.token).describe_database("default") if "elanus.migration." in key]
        target.rest("databases/drop_properties", dbName="default", propertyKeys=history)
        output = target.run("migrate", "--from", source.uri, "--final", MILVUS_TOKEN=source.token).stdout

        assert output.endswith("Copied 5 users, 3 roles, 6 grants, 1 privilege group, 1 database property.\n")
        assert {role: grants(target, role) for role in GRANTS} == {role: grants(source, role) for role in GRANTS}
        assert {user: target.rest("users/describe", userName=user) for user in USERS} == USERS


def test_wildcards_do_not_silently_open_the_databases_of_the_target(source, tmp_path):
    everything = {"roleName": "public", "privilege": "Query", "dbName": "*", "collectionName": "*"}
    with with_logins(tmp_path / "target") as target:
        target.rest("databases/create", dbName="private")
        target.rest("collections/create", dbName="private", collectionName="notes", dimension=2)
        target.rest("users/create", userName="local", password="local-password")
        source.rest("roles/grant_privilege_v2", **everything)
        try:
            messages = migrate(target, source.uri, source.token, status=1)
        finally:
            source.rest("roles/revoke_privilege_v2", **everything)

        assert "failed: not copied" in messages["grant", "Query on *.* to public"]
        assert ("Query", "*", "*") not in grants(target, "public")
        assert "private.notes" in messages["grant", "changes on *.* to writer"]


def test_runs_for_single_databases_copy_nothing_wider_and_merge_nothing(source, tmp_path):
    with with_logins(tmp_path / "target") as target:
        target.rest("users/create", userName="ann", password="her-own-password")
        target.rest("roles/create", roleName="owner")
        target.rest("databases/alter", dbName="default", properties={"team": "target"})
        source.rest("databases/alter", dbName="default", properties={"team": "source", "database.force.deny.writing": "true"})
        try:
            first = migrate(target, source.uri, source.token, "--db", "shop", status=1)
            assert grants(target, "writer") == {("changes", "shop", "*")}
            second = migrate(target, source.uri, source.token, "--db", "default", status=1)
            target.rest("databases/drop_properties", dbName="default", propertyKeys=["database.force.deny.writing"])
            third = migrate(target, source.uri, source.token, "--db", "default", status=1)
        finally:
            source.rest("databases/drop_properties", dbName="default", propertyKeys=["team", "database.force.deny.writing"])

        assert "failed: not copied" in first["user", "ann"] and "failed: not copied" in second["role", "owner"]
        assert "wider than --db" in first["grant", "CreateDatabase on *.* to writer"] and "admin" in first["user", "dee"]
        assert "another value" in second["database property", "team of default"]
        assert "denies these requests too" in second["database property", "database.force.deny.writing of default"]
        assert "not copied again" in third["database property", "database.force.deny.writing of default"]
        assert grants(target, "writer") == {("changes", "shop", "*"), ("changes", "default", "*")}
        assert grants(target, "reader") == grants(source, "reader") and grants(target, "owner") == set()
        assert {user: target.rest("users/describe", userName=user) for user in USERS} == {user: [] for user in USERS} | {
            "bob": ["reader", "writer"]}
        assert logins(target, "ann", "her-own-password") == [True] * 3


def test_a_user_without_a_hash_waits_for_an_administrator(source, tmp_path):
    source.rest("users/create", userName="auditor", password="auditor-password")
    source.rest("roles/create", roleName="audit")
    for privilege, database in ("ClusterReadOnly", "*"), ("CollectionReadOnly", "default"):
        source.rest("roles/grant_privilege_v2", roleName="audit", privilege=privilege, dbName=database, collectionName="*")
    source.rest("users/grant_role", userName="auditor", roleName="audit")
    with with_logins(tmp_path / "target") as target:
        try:
            denied = migrate(target, source.uri, "ann:ann-password", "--collection", "books", status=1)
            assert "no users, roles or grants were copied" in denied["server", source.uri]

            listed = migrate(target, source.uri, "auditor:auditor-password", "--collection", "books")
            assert "BackupRBAC" in listed["server", source.uri] and "cannot sign in" in listed["user", "ann"]
            assert logins(target, "ann", "") == logins(target, "ann", "ann-password") == [False] * 3
            MilvusClient(target.uri, token=target.token).update_password("ann", "", "new-password")
            assert logins(target, "ann", "new-password") == [True] * 3

            exported = migrate(target, source.uri, source.token, "--collection", "books")
        finally:
            source.rest("users/drop", userName="auditor")
            MilvusClient(source.uri, token=source.token).drop_role("audit", force_drop=True)

        assert "another password" in exported["user", "ann"]
        assert logins(target, "cem", "cem-password") == [True] * 3
        assert {(database, name) for _, database, name in grants(target, "owner")} == {("default", "books")}


@pytest.fixture
def milvus(tmp_path):
    port = free_port()
    command = [os.environ["MILVUS_SERVER"], "--data", tmp_path / "milvus", "--proxy-port", port, "--authorization-enabled", "true"]
    with Process(command, tmp_path / "milvus.log") as process:
        def connect():
            process.require_alive()
            try:
                connections.connect(uri=f"http://127.0.0.1:{port}", token="root:Milvus", timeout=2)
                return utility.list_collections() == []
            except Exception:
                return False

        wait_for("Milvus to start", connect)
        yield f"http://127.0.0.1:{port}"
        connections.remove_connection("default")


@pytest.mark.long
@pytest.mark.deadline  # A starved Milvus loses its session and exits. It also listens on fixed ports.
def test_the_roles_and_grants_of_milvus_arrive(milvus, tmp_path):
    books = Collection("books", CollectionSchema([FieldSchema("id", DataType.INT64, is_primary=True),
                                                  FieldSchema("vector", DataType.FLOAT_VECTOR, dim=2)]))
    books.create_index("vector", {"index_type": "FLAT", "metric_type": "L2", "params": {}})
    books.load()
    utility.create_alias("books", "current")
    db.create_database("shop")
    utility.create_user("ann", "ann-password")
    reader = Role("reader")
    reader.create()
    reader.add_user("ann")
    reader.grant("Collection", "current", "Query", "default")
    reader.grant("Collection", "*", "*", "shop")
    reader.grant("Global", "*", "CreateCollection", "shop")
    Role("public").grant("Collection", "books", "GetStatistics", "default")

    with with_logins(tmp_path / "target") as target:
        messages = migrate(target, milvus, "root:Milvus")

        assert set(messages) == {("user", "ann"), ("grant", "Query on default.current to reader")}
        assert grants(target, "reader") == {("Query", "default", "books"), ("*", "shop", "*"), ("CreateCollection", "shop", "*")}
        assert ("GetStatistics", "default", "books") in grants(target, "public")
        assert logins(target, "ann", "ann-password") == [False] * 3
        target.rest("users/update_password", userName="ann", newPassword="new-password")
        assert MilvusClient(target.uri, token="ann:new-password").query("current", "id > 0") == []
        assert "is left alone" in migrate(target, milvus, "root:Milvus")["user", "ann"]
