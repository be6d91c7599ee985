"""A gRPC client that sends each request exactly once.

pymilvus's own client repeats failed calls. That would hide failures, and could apply a write twice.
"""
import struct

import grpc
from pymilvus.grpc_gen import common_pb2 as common
from pymilvus.grpc_gen import milvus_pb2 as milvus
from pymilvus.grpc_gen import milvus_pb2_grpc
from pymilvus.grpc_gen import schema_pb2 as schema

from harness import CallFailed

DIMENSION = 8


def vector(key, version):
    return [float(key), float(version)] + [float((key + version) % (i + 3)) for i in range(DIMENSION - 2)]


def pairs(**values):
    return [common.KeyValuePair(key=key, value=str(value)) for key, value in values.items()]


def columns(keys, version):
    def longs(name, values):
        return schema.FieldData(type=schema.Int64, field_name=name, scalars={"long_data": {"data": values}})

    vectors = {"dim": DIMENSION, "float_vector": {"data": [x for key in keys for x in vector(key, version)]}}
    return [longs("id", keys), longs("version", [version] * len(keys)),
            schema.FieldData(type=schema.FloatVector, field_name="vector", vectors=vectors)]


def rows(keys, fields):
    """Returns (key, version) pairs. A row whose vector does not belong to them gets a version that nobody wrote."""
    result = []
    for i, key in enumerate(keys):
        version = fields["version"].scalars.long_data.data[i]
        stored = fields["vector"].vectors.float_vector.data[i * DIMENSION:(i + 1) * DIMENSION]
        result.append((key, version if stored == vector(key, version) else f"{version} with the vector {stored}"))
    return result


def by_name(fields):
    return {field.field_name: field for field in fields}


class Client:
    """Works on collections with the fields id, version and vector, and reads them at the consistency `level`."""

    def __init__(self, endpoint, timeout, level="Strong"):
        options = {"grpc.enable_http_proxy": 0, "grpc.enable_retries": 0, "grpc.use_local_subchannel_pool": 1}
        self.stub = milvus_pb2_grpc.MilvusServiceStub(grpc.insecure_channel(endpoint, list(options.items())))
        self.timeout, self.level, self.session_ts = timeout, level, 0

    def call(self, method, request):
        try:
            response = getattr(self.stub, method)(request, timeout=self.timeout)
        except grpc.RpcError as error:
            raise CallFailed(f"{method}: {error.code().name}: {error.details()}") from None
        status = getattr(response, "status", response)
        if status.code or status.error_code:
            raise CallFailed(f"{method}: error {status.code}: {status.reason}")
        return response

    def connect(self):
        self.call("Connect", milvus.ConnectRequest())

    def problems(self):
        return list(self.call("CheckHealth", milvus.CheckHealthRequest()).reasons)

    def create(self, name, shards=1):
        fields = [schema.FieldSchema(name="id", data_type=schema.Int64, is_primary_key=True),
                  schema.FieldSchema(name="version", data_type=schema.Int64),
                  schema.FieldSchema(name="vector", data_type=schema.FloatVector, type_params=pairs(dim=DIMENSION))]
        definition = schema.CollectionSchema(name=name, fields=fields).SerializeToString()
        self.call("CreateCollection", milvus.CreateCollectionRequest(collection_name=name, schema=definition, shards_num=shards))

    def drop(self, name):
        self.call("DropCollection", milvus.DropCollectionRequest(collection_name=name))

    def collections(self):
        return list(self.call("ShowCollections", milvus.ShowCollectionsRequest()).collection_names)

    def index(self, name, index_type):
        index = pairs(index_type=index_type, metric_type="L2")
        self.call("CreateIndex", milvus.CreateIndexRequest(collection_name=name, field_name="vector", extra_params=index))

    def indexed_rows(self, name):
        return self.call("DescribeIndex", milvus.DescribeIndexRequest(collection_name=name)).index_descriptions[0].indexed_rows

    def index_and_load(self, name, replicas):
        self.index(name, "FLAT")  # Exact, so that a search can be checked like a query.
        self.call("LoadCollection", milvus.LoadCollectionRequest(collection_name=name, replica_number=replicas))

    def is_loaded(self, name):
        return self.call("GetLoadState", milvus.GetLoadStateRequest(collection_name=name)).state == common.LoadStateLoaded

    def nodes_with_segments(self, name):
        segments = self.call("GetQuerySegmentInfo", milvus.GetQuerySegmentInfoRequest(collectionName=name)).infos
        return {node for segment in segments for node in segment.nodeIds}

    def flush(self, name):
        self.call("Flush", milvus.FlushRequest(collection_names=[name]))

    def insert(self, name, keys, version):
        self.call("Insert", milvus.InsertRequest(collection_name=name, fields_data=columns(keys, version), num_rows=len(keys)))

    def upsert(self, name, keys, version):
        request = milvus.UpsertRequest(collection_name=name, fields_data=columns(keys, version), num_rows=len(keys))
        return self.call("Upsert", request).timestamp

    def delete(self, name, keys):
        return self.call("Delete", milvus.DeleteRequest(collection_name=name, expr=f"id in {keys}")).timestamp

    def timestamp(self):
        return self.call("AllocTimestamp", milvus.AllocTimestampRequest()).timestamp

    def select(self, name, keys, *outputs):
        request = milvus.QueryRequest(collection_name=name, expr=f"id in {keys}", output_fields=outputs, consistency_level=self.level,
                                      guarantee_timestamp=self.session_ts)
        return by_name(self.call("Query", request).fields_data)

    def query(self, name, keys):
        fields = self.select(name, keys, "id", "version", "vector")
        return rows(fields["id"].scalars.long_data.data if fields else [], fields)

    def count(self, name, keys):
        return self.select(name, keys, "count(*)")["count(*)"].scalars.long_data.data[0]

    def search(self, name, keys):
        origin = common.PlaceholderValue(tag="$0", type=common.FloatVector, values=[struct.pack(f"{DIMENSION}f", *vector(0, 0))])
        request = milvus.SearchRequest(
            collection_name=name, dsl=f"id in {keys}", dsl_type=common.BoolExprV1, nq=1, output_fields=["version", "vector"],
            placeholder_group=common.PlaceholderGroup(placeholders=[origin]).SerializeToString(),
            search_params=pairs(anns_field="vector", topk=2 * len(keys), metric_type="L2", params="{}"), consistency_level=self.level)
        results = self.call("Search", request).results
        return rows(results.ids.int_id.data, by_name(results.fields_data))
