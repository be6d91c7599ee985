package io.elanus.role.proxy.quota;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.ConfigBinder.Setting;
import io.elanus.base.config.Settings;
import io.elanus.wire.access.RateClass;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/// The configured rate limits of each [RateClass].
public record RateTable(Map<RateClass, Rates> rates) implements ConfigBinder.Computed {
  /// The allowed cost per second at each level; infinite if there is no limit.
  record Rates(double cluster, double database, double collection, double partition) {}

  public RateTable {
    rates = Collections.unmodifiableMap(new EnumMap<>(rates));
  }

  /// Reads and validates the [#settings].
  public RateTable(Settings settings) {
    this(bind(settings));
  }

  Rates of(RateClass rateClass) {
    return Objects.requireNonNull(rates.get(rateClass));
  }

  /// Returns the switches and limits of all rate classes.
  public static List<Setting> settings() {
    Set<Setting> all = new LinkedHashSet<>();
    for (RateClass rateClass : RateClass.values()) {
      RateSettings declared = RateSettings.of(rateClass);
      all.add(declared.enabled());
      all.addAll(declared.limits());
    }
    return List.copyOf(all);
  }

  private static Map<RateClass, Rates> bind(Settings settings) {
    Map<RateClass, Rates> rates = new EnumMap<>(RateClass.class);
    for (RateClass rateClass : RateClass.values()) {
      rates.put(rateClass, bind(rateClass, settings));
    }
    return rates;
  }

  private static Rates bind(RateClass rateClass, Settings settings) {
    RateSettings declared = RateSettings.of(rateClass);
    boolean enabled = (boolean) declared.enabled().read(settings);
    double[] levels = new double[4];
    Arrays.fill(levels, Double.POSITIVE_INFINITY);
    for (int i = 0; i < declared.limits().size(); i++) {
      // A disabled limit is validated too.
      double configured = (double) declared.limits().get(i).read(settings);
      if (enabled) {
        levels[i] = limit(rateClass, configured);
      }
    }
    return new Rates(levels[0], levels[1], levels[2], levels[3]);
  }

  /// Converts a configured rate, such as MB/s, to cost per second, such as bytes. A negative rate
  /// means unlimited.
  static double limit(RateClass rateClass, double configured) {
    return configured < 0 ? Double.POSITIVE_INFINITY : configured * rateClass.unit();
  }
}
