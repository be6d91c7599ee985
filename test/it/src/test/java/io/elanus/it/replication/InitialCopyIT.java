package io.elanus.it.replication;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests adding a secondary to a primary that has data.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class InitialCopyIT {
  private static final String ALL_TYPES =
      """
      {'collectionName':'types','params':{'shardsNum':2},'schema':{'enableDynamicField':true,'fields':[
        {'fieldName':'id','dataType':'Int64','isPrimary':true},
        {'fieldName':'flag','dataType':'Bool'},
        {'fieldName':'i8','dataType':'Int8'},
        {'fieldName':'i16','dataType':'Int16'},
        {'fieldName':'i32','dataType':'Int32','defaultValue':7},
        {'fieldName':'f32','dataType':'Float'},
        {'fieldName':'f64','dataType':'Double','nullable':true},
        {'fieldName':'name','dataType':'VarChar','elementTypeParams':{'max_length':20}},
        {'fieldName':'list','dataType':'Array','elementDataType':'Int64','elementTypeParams':{'max_capacity':4}},
        {'fieldName':'doc','dataType':'JSON'},
        {'fieldName':'place','dataType':'Geometry'},
        {'fieldName':'at','dataType':'Timestamptz'},
        {'fieldName':'dense','dataType':'FloatVector','elementTypeParams':{'dim':2}},
        {'fieldName':'half','dataType':'Float16Vector','elementTypeParams':{'dim':2}},
        {'fieldName':'brain','dataType':'BFloat16Vector','elementTypeParams':{'dim':2}},
        {'fieldName':'bytes','dataType':'Int8Vector','elementTypeParams':{'dim':2}},
        {'fieldName':'bits','dataType':'BinaryVector','elementTypeParams':{'dim':8}},
        {'fieldName':'sparse','dataType':'SparseFloatVector'}],
       'structFields':[{'fieldName':'s','dataType':'ArrayOfStruct','typeParams':{'max_capacity':4},'fields':[
        {'fieldName':'n','dataType':'Array','elementDataType':'Int32'},
        {'fieldName':'v','dataType':'ArrayOfVector','elementDataType':'FloatVector','elementTypeParams':{'dim':2}}]}]},
       'indexParams':[{'fieldName':'dense','metricType':'L2'},{'fieldName':'half','metricType':'L2'},
        {'fieldName':'brain','metricType':'L2'},{'fieldName':'bytes','metricType':'L2'},
        {'fieldName':'bits','metricType':'HAMMING'},{'fieldName':'sparse','metricType':'IP'},
        {'fieldName':'s[v]','metricType':'MAX_SIM_COSINE'}]}
      """;

  /// A row of [#ALL_TYPES], in which `#` stands for a digit.
  private static final String ROW =
      """
      {'id':#,'flag':true,'i8':#,'i16':#,'f32':#.5,'name':'n#','list':[#,2],'doc':{'k':#},
       'place':'POINT (# 2)','at':'202#-01-01T00:00:00Z','dense':[#,1],'half':[#,1],'brain':[#,1],
       'bytes':[#,1],'bits':'AQ==','sparse':{'#':0.5},'s':[{'n':#,'v':[#,1]}],'extra':#}
      """;

  private static final String TEXTS =
      """
      {'collectionName':'texts','schema':{'fields':[
        {'fieldName':'id','dataType':'Int64','isPrimary':true},
        {'fieldName':'vector','dataType':'FloatVector','elementTypeParams':{'dim':2}},
        {'fieldName':'text','dataType':'VarChar','elementTypeParams':{'max_length':50,
         'enable_analyzer':true,'enable_match':true,'analyzer_params':{'tokenizer':'standard','filter':[
          {'type':'synonym','synonyms_file':{'type':'remote','resource_name':'same','file_name':'same.txt'}}]}}}]},
       'indexParams':[{'fieldName':'vector','metricType':'L2'}]}
      """;

  @TempDir Path directory;

  private static void insertTypes(Site site, String partition, int... keys) {
    String rows =
        IntStream.of(keys)
            .mapToObj(key -> ROW.replace("#", Integer.toString(key)))
            .collect(Collectors.joining(","));
    site.rest()
        .postOk(
            "entities/insert",
            "{'collectionName':'types','partitionName':'%s','data':[%s]}"
                .formatted(partition, rows));
  }

  @Test
  void copiesFlushedAndGrowingRowsOfAllTypesThenFollowsTheLog() {
    try (Site east = Site.inMemory("east");
        Site west = Site.inMemory("west")) {
      east.rest().postOk("collections/create", ALL_TYPES);
      east.rest().postOk("partitions/create", "{'collectionName':'types','partitionName':'p'}");
      insertTypes(east, "_default", 1, 2, 3);
      east.flush("types");
      insertTypes(east, "p", 4, 5, 6);
      east.delete("types", 2);
      east.delete("types", 5);

      east.add(west);

      assertThat(east.assertAgreesWith(west).rows()).isEqualTo(4);
      assertThat(west.keys("types")).containsExactly(1L, 3L, 4L, 6L);
      assertThat(west.query("types", "")).isEqualTo(east.query("types", ""));

      insertTypes(east, "_default", 7, 8);
      east.delete("types", 1);
      east.rest().postOk("partitions/release", "{'collectionName':'types','partitionNames':['p']}");
      east.rest().postOk("partitions/drop", "{'collectionName':'types','partitionName':'p'}");

      assertThat(east.assertAgreesWith(west).rows()).isEqualTo(3);
      assertThat(west.keys("types")).containsExactly(3L, 7L, 8L);
      assertThat(west.query("types", "")).isEqualTo(east.query("types", ""));
    }
  }

  @Test
  void enforcesCopiedAndReplicatedRowPolicies() {
    try (Site east = Site.inMemory("east");
        Site west = Site.inMemory("west")) {
      BiConsumer<String, String> change =
          (route, members) -> east.rest().postOk(route, "{'collectionName':'a'," + members + "}");
      String query =
          "{'collectionName':'a','outputFields':['id'],'consistencyLevel':'Strong','rlsPrincipal':'ann'}";
      east.create("a", 2);
      east.insert("a", 1, 2, 3);
      change.accept("collections/alter_properties", "'properties':{'rls.enabled':'true'}");
      change.accept(
          "row_policies/create",
          "'policyName':'p','actions':['query'],'usingExpr':\"id in $current_principal_tags['keys']\"");
      change.accept("principals/set_tags", "'principalName':'ann','tags':{'keys':[1]}");

      east.add(west);

      east.assertAgreesWith(west);
      west.rest().awaitLoaded("a");
      assertThat(west.rest().postOk("entities/query", query).toString())
          .contains("1")
          .doesNotContain("2", "3");
      assertThat(west.rest().post("entities/query", "{'collectionName':'a'}").toString())
          .contains("needs rls_principal");

      change.accept(
          "row_policies/create",
          "'policyName':'q','policyType':'restrictive','actions':['query'],'usingExpr':'not (id == 3)'");
      change.accept("principals/set_tags", "'principalName':'ann','tags':{'keys':[2,3]}");

      east.assertAgreesWith(west);
      assertThat(west.rest().postOk("entities/query", query).toString())
          .contains("2")
          .doesNotContain("1", "3");
    }
  }

  @Test
  void copiesDatabasesAliasesUsersAndSnapshots() {
    try (Site east = Site.inMemory("east");
        Site west = Site.inMemory("west")) {
      east.rest().postOk("databases/create", "{'dbName':'shop'}");
      east.rest()
          .postOk("collections/create", "{'dbName':'shop','collectionName':'items','dimension':2}");
      east.rest().postOk("users/create", "{'userName':'ann','password':'secret1'}");
      east.rest().postOk("roles/create", "{'roleName':'reader'}");
      east.rest().postOk("users/grant_role", "{'userName':'ann','roleName':'reader'}");
      west.rest().postOk("users/create", "{'userName':'bob','password':'secret2'}");
      east.create("a", 2);
      east.rest().postOk("aliases/create", "{'collectionName':'a','aliasName':'current'}");
      east.insert("a", 1, 2, 3);
      east.delete("a", 3);
      east.flush("a");
      east.snapshot("a", "early");
      east.delete("a", 1);
      east.flush("a");
      east.rest().compact("a");

      east.add(west);

      assertThat(east.assertAgreesWith(west).collections()).isEqualTo(2);
      assertThat(west.keys("current")).containsExactly(2L);
      assertThat(west.rest().postOk("collections/list", "{'dbName':'shop'}").toString())
          .contains("items");
      assertThat(west.rest().postOk("users/describe", "{'userName':'ann'}").toString())
          .contains("reader");
      assertThat(west.rest().postOk("users/list", "{}").toString()).doesNotContain("bob");
      west.promote();
      west.restore("a", "early", "restored");
      assertThat(west.keys("restored")).containsExactly(1L, 2L);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fileResourceReachesTheSecondarysAnalyzer(boolean beforeTheLink) throws IOException {
    try (Site east = new Site("east", directory, Map.of());
        Site west = Site.inMemory("west")) {
      if (!beforeTheLink) {
        east.add(west);
      }
      Files.writeString(
          Files.createDirectories(directory.resolve("objects/words")).resolve("same.txt"),
          "car, automobile\n");
      east.rest().postOk("file_resources/add", "{'name':'same','path':'words/same.txt'}");
      east.rest().postOk("collections/create", TEXTS);
      east.rest()
          .postOk(
              "entities/insert",
              "{'collectionName':'texts','data':[{'id':1,'vector':[1,1],'text':'car'},{'id':2,'vector':[2,1],'text':'house'}]}");
      if (beforeTheLink) {
        east.add(west);
      }

      east.assertAgreesWith(west);

      assertThat(west.keys("texts", "text_match(text, \"automobile\")")).containsExactly(1L);
    }
  }

  /// The 300 random vectors take 4.9 MB, which is more than two parts of an upload.
  @Test
  void copiesASegmentFileOfSeveralParts() {
    try (Site east = Site.inMemory("east");
        Site west = Site.inMemory("west")) {
      east.createWithRandomRows("big", /* dim= */ 4096, /* count= */ 300);

      east.add(west);

      assertThat(east.assertAgreesWith(west).rows()).isEqualTo(300);
      assertThat(west.query("big", "id == 299"))
          .hasSize(1)
          .isEqualTo(east.query("big", "id == 299"));
    }
  }
}
