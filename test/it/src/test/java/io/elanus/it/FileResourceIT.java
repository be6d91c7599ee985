package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.ServerProcess;
import io.elanus.wire.proto.milvus.FileResourceInfo;
import io.elanus.wire.proto.milvus.ListFileResourcesRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests analyzers that use file resources. A collection's tokenization must not change when the
/// source files are modified or deleted and the server crashes.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
@Tag("full")
class FileResourceIT {
  private static final String ANALYZER =
      """
      {'tokenizer':'standard','filter':['lowercase',
        {'type':'stop','stop_words_file':
          {'type':'remote','resource_name':'stop','file_name':'stop.txt'}},
        {'type':'synonym','synonyms_file':
          {'type':'remote','resource_name':'same','file_name':'same.txt'}}]}\
      """;
  private static final String COLLECTION =
      """
      {'collectionName':'texts','schema':{'fields':[
        {'fieldName':'id','dataType':'Int64','isPrimary':true},
        {'fieldName':'text','dataType':'VarChar','elementTypeParams':{'max_length':500,
         'enable_analyzer':true,'enable_match':true,'analyzer_params':%s}},
        {'fieldName':'terms','dataType':'SparseFloatVector'}],
        'functions':[{'name':'f','type':'BM25','inputFieldNames':['text'],
         'outputFieldNames':['terms']}]},
       'indexParams':[{'fieldName':'terms','indexType':'SPARSE_INVERTED_INDEX',
         'metricType':'BM25'}],
       'params':{'consistencyLevel':'Strong'}}\
      """
          .formatted(ANALYZER);

  @TempDir Path directory;

  private void writeResource(String name, String content) throws IOException {
    Path file = directory.resolve("objects/words/" + name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, content);
  }

  private static List<Integer> ids(JsonElement hits) {
    List<Integer> ids = new ArrayList<>();
    hits.getAsJsonArray().forEach(hit -> ids.add(hit.getAsJsonObject().get("id").getAsInt()));
    ids.sort(null);
    return ids;
  }

  private static void insert(RestClient rest, int id, String text) {
    rest.postOk(
        "entities/insert",
        "{'collectionName':'texts','data':[{'id':%d,'text':'%s'}]}".formatted(id, text));
  }

  private static List<Integer> matching(RestClient rest, String text) {
    return ids(
        rest.postOk(
            "entities/query",
            "{'collectionName':'texts','filter':'text_match(text, \"%s\")','limit':10}"
                .formatted(text)));
  }

  /// Asserts that the synonym `automobile` finds exactly the rows with the ids in `cars`, and that
  /// `the` is a stop word.
  private static void check(RestClient rest, Integer... cars) {
    assertThat(matching(rest, "automobile")).containsExactly(cars);
    assertThat(matching(rest, "the")).isEmpty();
    assertThat(
            ids(
                rest.postOk(
                    "entities/search",
                    "{'collectionName':'texts','data':['the automobile'],'annsField':'terms',"
                        + "'limit':10}")))
        .containsExactly(cars);
    assertThat(
            rest.postOk(
                    "common/run_analyzer",
                    "{'collectionName':'texts','fieldName':'text','text':['The car']}")
                .toString())
        .contains("automobile")
        .doesNotContain("the");
  }

  private static List<String> names(String uri) {
    URI address = URI.create(uri);
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress(address.getHost(), address.getPort())
            .usePlaintext()
            .build();
    try {
      return MilvusServiceGrpc.newBlockingStub(channel)
          .listFileResources(ListFileResourcesRequest.getDefaultInstance())
          .getResourcesList()
          .stream()
          .map(FileResourceInfo::getName)
          .toList();
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void analyzerIsUnaffectedByLaterFileChanges() throws IOException {
    ServerProcess server = ServerProcess.start(directory, List.of());
    try (RestClient rest = new RestClient(server.uri())) {
      assertThat(rest.post("collections/create", COLLECTION).get("message").getAsString())
          .contains("file resource: stop not found");
      writeResource("stop.txt", "the\n");
      writeResource("same.txt", "car, automobile\n");
      rest.postOk("file_resources/add", "{'name':'stop','path':'words/stop.txt'}");
      rest.postOk("file_resources/add", "{'name':'same','path':'words/same.txt'}");
      rest.postOk("collections/create", COLLECTION);
      assertThat(rest.postOk("collections/describe", "{'collectionName':'texts'}").toString())
          .contains("stop_words_file")
          .doesNotContain("file-resources");
      insert(rest, 1, "The red car");
      insert(rest, 2, "The house");
      rest.postOk("collections/flush", "{'collectionName':'texts'}");
      insert(rest, 3, "An automobile");
      check(rest, 1, 3);
      writeResource("stop.txt", "automobile\n");
      Files.delete(directory.resolve("objects/words/same.txt"));
    } finally {
      server.kill();
    }

    server = ServerProcess.start(directory, List.of());
    try (RestClient rest = new RestClient(server.uri())) {
      insert(rest, 4, "Car and driver");
      check(rest, 1, 3, 4);
      assertThat(names(server.uri())).containsExactly("same", "stop");
      assertThat(rest.post("file_resources/remove", "{'name':'stop'}").get("message").getAsString())
          .contains("file resource stop is still in use: 1");
      rest.postOk("collections/drop", "{'collectionName':'texts'}");
      rest.postOk("file_resources/remove", "{'name':'stop'}");
      rest.postOk("file_resources/remove", "{'name':'same'}");
      assertThat(rest.postOk("file_resources/list", "{}").getAsJsonArray()).isEmpty();
    } finally {
      server.kill();
    }
  }
}
