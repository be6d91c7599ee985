package io.elanus.role.proxy.search;

import static io.elanus.base.schema.PropertyKeys.FUZZINESS;
import static io.elanus.base.schema.PropertyKeys.PREFIX;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.engine.text.fuzzy.Tolerance;
import io.elanus.engine.text.fuzzy.Tolerance.Fuzziness;
import io.elanus.role.proxy.cache.CachedCollection;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Reads `elanus.fuzziness` and `elanus.prefix`. A search may set them inside or outside its
/// `params`, and otherwise takes the properties of the collection.
final class ToleranceParams {
  private ToleranceParams() {}

  /// Returns the tolerance of a BM25 search. Throws PARAMETER_INVALID for an invalid parameter.
  ///
  /// @param inner the members of `params`
  static Tolerance resolve(
      CachedCollection collection, Map<String, String> outer, Map<String, String> inner) {
    Map<String, String> properties = collection.meta().options().properties();
    Fuzziness inherited = Fuzziness.parse(properties.getOrDefault(FUZZINESS, ""));
    Tolerance defaults =
        new Tolerance(
            Objects.requireNonNullElse(inherited, Fuzziness.ZERO), collection.isEnabled(PREFIX));
    return resolve(defaults, outer, inner);
  }

  /// Throws PARAMETER_INVALID if a search that is not by BM25 asks for a tolerance.
  static void checkAbsent(Map<String, String> outer, Map<String, String> inner) {
    if (!resolve(Tolerance.NONE, outer, inner).equals(Tolerance.NONE)) {
      throw DbException.invalid(FUZZINESS + " and " + PREFIX + " apply only to a BM25 search");
    }
  }

  private static Tolerance resolve(
      Tolerance defaults, Map<String, String> outer, Map<String, String> inner) {
    return new Tolerance(
        new Parameter<>(FUZZINESS, Fuzziness.VALUES, Fuzziness::parse)
            .read(outer, inner, defaults.fuzziness()),
        new Parameter<>(PREFIX, "true or false", Booleans::parse)
            .read(outer, inner, defaults.prefix()));
  }

  private record Parameter<T>(String key, String values, Function<String, @Nullable T> parser) {
    T read(Map<String, String> outer, Map<String, String> inner, T defaultValue) {
      T first = parse(outer.get(key));
      T second = parse(inner.get(key));
      if (first != null && second != null && !first.equals(second)) {
        throw DbException.invalid(key + " differs inside and outside params");
      }
      return first != null ? first : Objects.requireNonNullElse(second, defaultValue);
    }

    private @Nullable T parse(@Nullable String text) {
      if (text == null || text.isEmpty() || text.equals("null") || text.equals("None")) {
        return null;
      }
      T value = parser.apply(text.replace("\"", ""));
      if (value == null) {
        throw DbException.invalid(key + " is invalid", values, text);
      }
      return value;
    }
  }
}
