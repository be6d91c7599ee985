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
        fuzziness(FUZZINESS).read(outer, inner, defaults.fuzziness()),
        prefix(PREFIX).read(outer, inner, defaults.prefix()));
  }

  /// Returns the tolerance of an entry of `highlight_query`, whose `members` are named like the
  /// arguments of `text_match`. Throws PARAMETER_INVALID for an invalid one.
  static Tolerance ofHighlightQuery(Map<String, String> members) {
    return new Tolerance(
        fuzziness("fuzziness").read(members, Map.of(), Fuzziness.ZERO),
        prefix("prefix").read(members, Map.of(), /* defaultValue= */ false));
  }

  private static SearchParameter<Fuzziness> fuzziness(String key) {
    return new SearchParameter<>(key, Fuzziness.VALUES, Fuzziness::parse);
  }

  private static SearchParameter<Boolean> prefix(String key) {
    return new SearchParameter<>(key, "true or false", Booleans::parse);
  }
}
