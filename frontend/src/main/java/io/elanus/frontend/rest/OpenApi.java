package io.elanus.frontend.rest;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Describes the routes to tools and people, as an OpenAPI document: what `routes.txt` says of
/// them.
///
/// Immutable.
final class OpenApi {
  private static final String SOURCE = "routes.txt";

  /// What a route does, and the members of its body: a `*` at the end marks required ones.
  record Operation(String summary, List<String> members) {
    List<String> required() {
      return members.stream()
          .filter(member -> member.endsWith("*"))
          .map(Operation::nameOf)
          .toList();
    }

    List<String> names() {
      return members.stream().map(Operation::nameOf).toList();
    }

    private static String nameOf(String member) {
      return member.endsWith("*") ? member.substring(0, member.length() - 1) : member;
    }
  }

  private final Map<String, Operation> operations = new TreeMap<>();
  private final Map<String, String> types = new TreeMap<>();

  OpenApi() {
    source().lines().filter(line -> !line.isBlank() && !line.startsWith("#")).forEach(this::read);
  }

  private static String source() {
    try (InputStream in = OpenApi.class.getResourceAsStream(SOURCE)) {
      return new String(Objects.requireNonNull(in, SOURCE).readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(SOURCE, e);
    }
  }

  private void read(String line) {
    if (line.startsWith("@")) {
      List<String> words = words(line);
      words
          .subList(1, words.size())
          .forEach(name -> types.put(name, words.getFirst().substring(1)));
      return;
    }
    String[] parts = line.split("\\|", -1);
    operations.put(parts[0].strip(), new Operation(parts[1].strip(), words(parts[2])));
  }

  private static List<String> words(String text) {
    return Arrays.stream(text.strip().split(" +")).filter(word -> !word.isEmpty()).toList();
  }

  /// Of every route of the contract, also of those that a server does not have.
  Map<String, Operation> operations() {
    return operations;
  }

  /// The JSON type of a member; `any` when there are several.
  String typeOf(String member) {
    return types.getOrDefault(member, "string");
  }

  /// @param paths the routes that there are, below `prefix`
  ObjectNode document(String prefix, Set<String> paths) {
    ObjectNode document = NODES.objectNode();
    document.put("openapi", "3.1.0");
    document.putObject("info").put("title", "Elanus REST API").put("version", "2");
    ObjectNode components = document.putObject("components");
    ObjectNode schemes = components.putObject("securitySchemes");
    schemes
        .putObject("token")
        .put("type", "http")
        .put("scheme", "bearer")
        .put("description", "user:password");
    schemes.putObject("basic").put("type", "http").put("scheme", "basic");
    components.putObject("schemas").set("Answer", answer());
    ArrayNode security = document.putArray("security");
    security.addObject();
    security.addObject().putArray("token");
    security.addObject().putArray("basic");
    ObjectNode described = document.putObject("paths");
    for (String path : paths) {
      Operation operation = operations.get(path);
      if (operation != null) {
        described.putObject(prefix + path).set("post", describe(path, operation));
      }
    }
    return document;
  }

  private static ObjectNode answer() {
    ObjectNode answer = NODES.objectNode().put("type", "object");
    ObjectNode members = answer.putObject("properties");
    members.putObject("code").put("type", "integer").put("description", "0 for success");
    members.putObject("message").put("type", "string").put("description", "Why it failed");
    members.putObject("data").put("description", "What was asked for");
    answer.putArray("required").add("code");
    return answer;
  }

  private ObjectNode describe(String path, Operation operation) {
    ObjectNode out = NODES.objectNode();
    out.put("operationId", path.substring(1).replace('/', '_'));
    out.put("summary", operation.summary());
    out.putArray("tags").add(path.substring(1, path.indexOf('/', 1)));
    ObjectNode body = NODES.objectNode().put("type", "object");
    ObjectNode members = body.putObject("properties");
    members.putObject("dbName").put("type", "string");
    operation.names().forEach(name -> typed(members.putObject(name), name));
    ArrayNode required = NODES.arrayNode();
    operation.required().forEach(required::add);
    if (!required.isEmpty()) {
      body.set("required", required);
    }
    json(out.putObject("requestBody").put("required", true)).set("schema", body);
    ObjectNode success = out.putObject("responses").putObject("200");
    success.put("description", "Success, or a failure by its code");
    json(success).putObject("schema").put("$ref", "#/components/schemas/Answer");
    return out;
  }

  private static ObjectNode json(ObjectNode of) {
    return of.putObject("content").putObject("application/json");
  }

  private void typed(ObjectNode schema, String name) {
    String type = typeOf(name);
    if (!type.equals("any")) {
      schema.put("type", type);
    }
    if (type.equals("array")) {
      schema.putObject("items");
    }
  }
}
