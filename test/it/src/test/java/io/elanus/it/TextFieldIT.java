package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests TEXT fields, whose values exceed the limit of VARCHAR, from the WAL to compacted segments.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
class TextFieldIT {
  private static final int MAX_BYTES = 16 << 20;
  private static final String LONG_TEXT = "filler ".repeat(20_000) + "red kite";

  @TempDir Path directory = Path.of("unset");

  private Elanus db;
  private RestClient rest;

  @BeforeEach
  void start() throws IOException {
    db = Elanus.start(directory, Map.of("quotaAndLimits.flushRate.enabled", "false"));
    rest = new RestClient(db.uri());
  }

  @AfterEach
  void stop() {
    rest.close();
    db.close();
  }

  private void restart(String name) throws IOException {
    stop();
    start();
    rest.awaitLoaded(name);
  }

  private void createAndFill(String name) {
    rest.postOk(
        "collections/create",
        """
        {'collectionName':'%s','schema':{'fields':[
          {'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'body','dataType':'Text',
           'elementTypeParams':{'enable_analyzer':true,'enable_match':true,'max_length':5}},
          {'fieldName':'note','dataType':'Text','nullable':true},
          {'fieldName':'terms','dataType':'SparseFloatVector'}],
          'functions':[
           {'name':'f','type':'BM25','inputFieldNames':['body'],'outputFieldNames':['terms']}]},
         'indexParams':[{'fieldName':'terms','indexType':'AUTOINDEX','metricType':'BM25'}],
         'params':{'consistencyLevel':'Strong'}}\
        """
            .formatted(name));
    rest.postOk(
        "entities/insert",
        """
        {'collectionName':'%s','data':[
         {'id':1,'body':'%s'},{'id':2,'body':'kite red','note':'é'},{'id':3,'body':'','note':''}]}\
        """
            .formatted(name, LONG_TEXT));
  }

  private JsonArray query(String name, String filter) {
    String body =
        "{'collectionName':'%s','filter':'%s','outputFields':['*']}"
            .formatted(name, filter.replace("'", "\\u0027"));
    return rest.postOk("entities/query", body).getAsJsonArray();
  }

  private static List<String> values(JsonArray rows, String field) {
    return rows.asList().stream()
        .map(row -> row.getAsJsonObject().get(field))
        .map(value -> value.isJsonNull() ? "<null>" : value.getAsString())
        .toList();
  }

  private void assertRows(String name) {
    JsonArray rows = query(name, "id > 0");
    assertThat(values(rows, "body")).containsExactly(LONG_TEXT, "kite red", "");
    assertThat(values(rows, "note")).containsExactly("<null>", "é", "");
    assertThat(values(query(name, "text_match(body, 'kite')"), "id")).containsExactly("1", "2");
    assertThat(values(query(name, "phrase_match(body, 'red kite')"), "id")).containsExactly("1");
    String search =
        "{'collectionName':'%s','data':['kite'],'annsField':'terms','outputFields':['body']}"
            .formatted(name);
    assertThat(values(rest.postOk("entities/search", search).getAsJsonArray(), "body"))
        .containsExactly("kite red", LONG_TEXT);
  }

  private void assertRejected(String path, String body, String message) {
    assertThat(rest.post(path, body).get("message").getAsString()).contains(message);
  }

  @Test
  void returnsMatchesAndRanksLongValues() {
    createAndFill("texts");
    assertRows("texts");

    rest.postOk("collections/flush", "{'collectionName':'texts'}");
    rest.postOk("collections/release", "{'collectionName':'texts'}");
    rest.postOk("collections/load", "{'collectionName':'texts'}");
    rest.awaitLoaded("texts");
    assertRows("texts");
  }

  @Test
  @Tag("full")
  void longestValueSurvivesReplayFlushAndCompaction() throws IOException {
    String longest = "é".repeat(MAX_BYTES / 2);
    createAndFill("longest");
    rest.postOk("collections/flush", "{'collectionName':'longest'}");
    rest.postOk(
        "entities/insert",
        "{'collectionName':'longest','data':[{'id':4,'body':'','note':'%s'}]}".formatted(longest));

    restart("longest");
    // Compared with equals, so that a failure does not print the values.
    assertThat(values(query("longest", "id == 4"), "note").equals(List.of(longest))).isTrue();

    rest.postOk("entities/delete", "{'collectionName':'longest','filter':'id == 3'}");
    rest.postOk("collections/flush", "{'collectionName':'longest'}");
    rest.compact("longest");
    restart("longest");
    assertThat(values(query("longest", "id >= 3"), "note").equals(List.of(longest))).isTrue();
  }

  @Test
  void addedFieldIsNullInEarlierRows() {
    createAndFill("extended");

    rest.postOk(
        "collections/fields/add",
        """
        {'collectionName':'extended','schema':{'fieldName':'more','dataType':'Text','nullable':true,
         'elementTypeParams':{'enable_analyzer':true,'enable_match':true}}}\
        """);
    rest.postOk(
        "entities/insert",
        "{'collectionName':'extended','data':[{'id':4,'body':'','more':'%s'}]}"
            .formatted(LONG_TEXT));

    assertThat(values(query("extended", "id >= 3"), "more")).containsExactly("<null>", LONG_TEXT);
    assertThat(values(query("extended", "text_match(more, 'kite')"), "id")).containsExactly("4");
  }

  @Test
  void partialUpdateKeepsOtherText() {
    createAndFill("updated");

    rest.postOk(
        "entities/upsert",
        "{'collectionName':'updated','partialUpdate':true,'data':[{'id':1,'note':'new'}]}");

    JsonArray rows = query("updated", "id == 1 and text_match(body, 'kite')");
    assertThat(values(rows, "body")).containsExactly(LONG_TEXT);
    assertThat(values(rows, "note")).containsExactly("new");
  }

  @Test
  void rejectsOtherFiltersIndexesDefaultsAndOversizedValues() {
    createAndFill("rules");

    assertRejected(
        "entities/query",
        "{'collectionName':'rules','filter':'body == note'}",
        "filter on text field (body) is not supported");
    assertRejected(
        "indexes/create",
        "{'collectionName':'rules','indexParams':[{'fieldName':'note','indexType':'AUTOINDEX'}]}",
        "TEXT field does not support user-created scalar index");
    assertRejected(
        "collections/fields/add",
        """
        {'collectionName':'rules',
         'schema':{'fieldName':'more','dataType':'Text','nullable':true,'defaultValue':'a'}}\
        """,
        "type not support default_value");
    assertRejected(
        "entities/insert",
        "{'collectionName':'rules','data':[{'id':4,'body':'','note':'%s'}]}"
            .formatted("a".repeat(MAX_BYTES + 1)),
        "length of text field note exceeds max length");
  }
}
