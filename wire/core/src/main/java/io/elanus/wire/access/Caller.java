package io.elanus.wire.access;

import java.util.Collections;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// The authenticated user and the operation of one request.
///
/// Authorization *binds* each database or collection name in the request to the id that it resolved
/// to. Later steps must use the bound id, so that a concurrent rename or alias change cannot
/// redirect the request to an object that was not authorized.
///
/// Thread-safe.
public final class Caller {
  /// The caller of internal work. It has no privileges.
  public static final Caller NONE = new Caller("", Operation.UNKNOWN, "");

  /// The id bound to a name that resolved to nothing.
  public static final long ABSENT = -1;

  private final String user;
  private final Operation operation;
  private final String database;
  private final Map<Name, Long> bindings = new ConcurrentHashMap<>(4);
  private final RequestAccount account;

  /// A collection name or alias; with a null `collection`, the name of the database itself.
  public record Name(String database, @Nullable String collection) {}

  /// Creates a caller without bindings.
  ///
  /// @param database the database that the client is connected to
  public Caller(String user, Operation operation, String database) {
    this(user, operation, database, new RequestAccount());
  }

  private Caller(String user, Operation operation, String database, RequestAccount account) {
    this.account = account;
    this.user = user;
    this.operation = operation;
    this.database = database;
  }

  /// Returns the user name; empty for internal work and while authorization is disabled.
  public String user() {
    return user;
  }

  /// Returns the end user or tenant for whom the request acts: its `rls_principal`, or else the
  /// [user][#user]. Clients choose their principals, so the names of different users can coincide.
  public String principal() {
    String named = account.claim().principal();
    return named.isEmpty() ? user : named;
  }

  /// Returns `rls_principal` and `skip_rls` as the client has sent them.
  public PrincipalClaim claim() {
    return account.claim();
  }

  /// Records the claim of a request, also for the callers that are derived from this one. A
  /// frontend calls it once it has read the request, before it calls the proxy.
  public void setClaim(PrincipalClaim claim) {
    account().setClaim(claim);
  }

  public Operation operation() {
    return operation;
  }

  public String database() {
    return database;
  }

  /// Returns the account of the request. [#NONE] is shared, so it has a new one each time.
  public RequestAccount account() {
    return equals(NONE) ? new RequestAccount() : account;
  }

  /// Records an authorized resolution. The first binding of a name is final.
  public void bind(Name name, long id) {
    if (user.isEmpty()) {
      throw new IllegalStateException("only an authenticated caller has bindings");
    }
    bindings.putIfAbsent(name, id);
  }

  /// Returns the id bound to a collection name or alias, [#ABSENT], or null if it is unbound.
  public @Nullable Long boundId(String database, String collection) {
    return bindings.isEmpty() ? null : bindings.get(new Name(database, collection));
  }

  /// Returns a read-only view of the bindings.
  public Map<Name, Long> bindings() {
    return Collections.unmodifiableMap(bindings);
  }

  /// Returns the same caller without bindings, to authorize a request from scratch.
  public Caller unbound() {
    return performing(operation);
  }

  /// Returns the same user without bindings, for a step of the request that requires the privilege
  /// of another operation.
  public Caller performing(Operation step) {
    return new Caller(user, step, database, account());
  }
}
