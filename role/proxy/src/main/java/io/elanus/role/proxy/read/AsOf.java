package io.elanus.role.proxy.read;

import io.elanus.base.error.DbException;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.JsonText;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.wire.meta.History;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Finds the past time that a read asks for in its parameters and template values. The `of` methods
/// return null for a read of the present, and throw PARAMETER_INVALID for an invalid time or for
/// two different ones.
public final class AsOf {
  /// The parameter for Milvus's request field of this name.
  public static final String TRAVEL_TIMESTAMP = "travel_timestamp";

  /// The values with which clients send a `travel_timestamp` that the application did not set.
  private static final Set<String> PRESENT =
      Set.of("", "0", "null", "false", HybridTs.MAX.toString());

  private AsOf() {}

  public static History.@Nullable Time of(SearchRequest request) {
    return of(request.params(), request.target());
  }

  /// All sub-searches read the same snapshot, so the time of one applies to all.
  public static History.@Nullable Time of(HybridSearchRequest request) {
    History.Time time = of(request.rankParams(), request.target());
    for (SearchRequest search : request.searches()) {
      time = merge(time, of(search));
    }
    return time;
  }

  public static History.@Nullable Time of(Map<String, String> params, ReadTarget target) {
    History.Time time = in(params);
    String json = params.getOrDefault("params", "");
    if (json.contains(History.AS_OF) || json.contains(TRAVEL_TIMESTAMP)) {
      time = merge(time, in(Objects.requireNonNullElse(JsonText.members(json), Map.of())));
    }
    return switch (target.templates().get(History.AS_OF)) {
      case null -> time;
      case TemplateArgument.Int64(long value) -> merge(time, History.parse(Long.toString(value)));
      case TemplateArgument.Text(String value) -> merge(time, History.parse(value));
      default -> throw DbException.invalid(History.AS_OF + " must be an integer or a string");
    };
  }

  /// Returns whether a `travel_timestamp`, which may be quoted, asks for the present.
  public static boolean isUnset(String travelTimestamp) {
    return PRESENT.contains(travelTimestamp.replace("\"", ""));
  }

  private static History.@Nullable Time in(Map<String, String> params) {
    String travel = params.getOrDefault(TRAVEL_TIMESTAMP, "").replace("\"", "");
    String asOf = params.get(History.AS_OF);
    return merge(
        isUnset(travel) ? null : History.parse(travel),
        asOf == null ? null : History.parse(asOf.replace("\"", "")));
  }

  private static History.@Nullable Time merge(History.@Nullable Time a, History.@Nullable Time b) {
    if (a != null && b != null && !a.equals(b)) {
      throw DbException.invalid(
          "a request can read as of only one time, but has " + a.ts() + " and " + b.ts());
    }
    return a == null ? b : a;
  }
}
