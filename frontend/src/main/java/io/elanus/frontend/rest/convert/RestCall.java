package io.elanus.frontend.rest.convert;

import io.elanus.base.trace.Span;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// A parsed REST request. Its accessors read members of the body and treat null as absent. They
/// throw MISSING_REQUIRED_PARAMETERS if a required member is absent, and INCORRECT_PARAMETER_FORMAT
/// if a member has the wrong type.
///
/// Immutable, provided that `body` is not modified.
///
/// @param body a JSON object with normalized member names
/// @param database from `dbName`, else from the `DB-Name` header, else the default database
/// @param int64AsNumber whether the response encodes INT64 values as numbers instead of strings
/// @param user the authenticated user; empty if authentication is disabled
public record RestCall(
    JsonNode body, String database, boolean int64AsNumber, String user, CallContext context) {

  /// The member that stands for `rls_principal`.
  public static final String PRINCIPAL = "rlsPrincipal";

  /// The member that stands for `skip_rls`.
  public static final String SKIP_POLICIES = "skipRls";

  /// Returns a copy whose context carries the user, the principal and `operation`.
  public RestCall withOperation(Operation operation) {
    // In a cluster-wide request, `dbName` is an argument, not the client's current database.
    String connected =
        Privileges.isClusterWide(operation.privilege()) ? DatabaseMeta.DEFAULT_NAME : database;
    Caller caller = new Caller(user, operation, connected);
    caller.setClaim(new PrincipalClaim(getString(PRINCIPAL, ""), getBoolean(SKIP_POLICIES, false)));
    return new RestCall(body, database, int64AsNumber, user, context.withCaller(caller));
  }

  /// Returns a copy that is traced under `span`.
  public RestCall withSpan(Span span) {
    return new RestCall(body, database, int64AsNumber, user, context.withSpan(span));
  }

  /// Returns a copy with a different body.
  public RestCall withBody(ObjectNode other) {
    return new RestCall(other, database, int64AsNumber, user, context);
  }

  /// Returns a required string, which must not be empty.
  public String requireString(String key) {
    return JsonMembers.requireString(body, key);
  }

  /// Returns a required member of any type.
  public JsonNode requireNode(String key) {
    JsonNode node = body.get(key);
    if (node == null || node.isNull()) {
      throw JsonMembers.missing(key);
    }
    return node;
  }

  /// Returns a string member, or the JSON text of a member of another type.
  public String getString(String key, String defaultValue) {
    return JsonMembers.getString(body, key, defaultValue);
  }

  /// Returns a 64-bit integer, given as a number or a string.
  public long getLong(String key, long defaultValue) {
    return JsonMembers.getLong(body, key, defaultValue);
  }

  /// Returns the members of a required object as strings.
  public Map<String, String> requireProperties(String key) {
    requireNode(key);
    return JsonMembers.getProperties(body, key);
  }

  /// Returns a boolean, which may be given as a string.
  public boolean getBoolean(String key, boolean defaultValue) {
    return JsonMembers.getBoolean(body, key, defaultValue);
  }

  /// Returns the elements of an array as strings, or an empty list if it is absent.
  public List<String> getStrings(String key) {
    return JsonMembers.getStrings(body, key);
  }

  /// Returns the elements of a required array as strings.
  public List<String> requireStrings(String key) {
    requireNode(key);
    return getStrings(key);
  }

  /// Returns the required member `collectionName`.
  public String collectionName() {
    return requireString("collectionName");
  }
}
