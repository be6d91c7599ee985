package io.elanus.base.config;

import io.elanus.base.error.DbException;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Binds [Settings] to configuration records whose components are annotated with [Key].
///
/// A component is an `int`, `long`, `double`, `boolean`, `String` or [Duration]; a duration without
/// a suffix has the key's unit. A `Map<String, String>` component with the key `prefix.*` receives
/// all settings under that prefix. A component without a [Key] is a nested configuration record.
public final class ConfigBinder {
  private ConfigBinder() {}

  /// Marks a record whose keys are computed. It is created through its constructor that takes the
  /// [Settings], and [ConfigBinder#settings] omits its keys.
  public interface Computed {}

  /// Creates a configuration record, using defaults for the keys that `settings` lacks.
  ///
  /// @throws DbException `PARAMETER_INVALID` if a value is malformed or out of range, naming the
  ///   key and the expected and actual values. Errors from the record's constructor are passed
  ///   through.
  public static <R extends Record> R bind(Class<R> type, Settings settings) {
    if (Computed.class.isAssignableFrom(type)) {
      return construct(type, new Class<?>[] {Settings.class}, new Object[] {settings});
    }
    RecordComponent[] components = type.getRecordComponents();
    Class<?>[] types = new Class<?>[components.length];
    Object[] values = new Object[components.length];
    for (int i = 0; i < components.length; i++) {
      types[i] = components[i].getType();
      values[i] =
          types[i].isRecord()
              ? bind(types[i].asSubclass(Record.class), settings)
              : setting(type, components[i]).read(settings);
    }
    return construct(type, types, values);
  }

  private static <R> R construct(Class<R> type, Class<?>[] types, Object[] values) {
    try {
      Constructor<R> constructor = type.getDeclaredConstructor(types);
      constructor.setAccessible(true);
      return constructor.newInstance(values);
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof DbException cause) {
        throw cause;
      }
      throw new IllegalStateException(type + " rejected its settings", e);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(type + " cannot be instantiated", e);
    }
  }

  /// Creates a configuration record from the defaults alone.
  public static <R extends Record> R defaults(Class<R> type) {
    return bind(type, Settings.EMPTY);
  }

  /// Returns all keys and aliases of the settings.
  public static Set<String> knownKeys(List<Setting> settings) {
    Set<String> known = new TreeSet<>();
    for (Setting setting : settings) {
      known.add(setting.key().value());
      known.addAll(List.of(setting.key().aliases()));
    }
    return known;
  }

  /// A declared setting, as listed on the settings reference page.
  ///
  /// @param key the annotation of the record component
  /// @param type the Java type of the record component
  public record Setting(Key key, Class<?> type) {
    public Setting {
      if (type == Duration.class && key.unit().isEmpty()) {
        throw new IllegalStateException(key.value() + ": a duration setting must declare a unit");
      }
    }

    /// Declares a `boolean` setting whose key is computed.
    public static Setting ofSwitch(String key, boolean defaultValue, String doc) {
      return new Setting(
          new GeneratedKey(key, String.valueOf(defaultValue), doc, /* unit= */ "", /* min= */ ""),
          boolean.class);
    }

    /// Declares a `double` setting whose key is computed, and which accepts -1 for no limit.
    public static Setting ofLimit(String key, String defaultValue, String unit, String doc) {
      return new Setting(
          new GeneratedKey(key, defaultValue, doc, unit, /* min= */ "-1"), double.class);
    }

    /// Describes the valid values, for example `at least 1` or `0 to 65535`; empty if unrestricted.
    public String range() {
      String min = min();
      if (min.isEmpty()) {
        return type == boolean.class ? "true or false" : "";
      }
      return key.max().isEmpty() ? "at least " + min : min + " to " + key.max();
    }

    /// Returns the lower bound, or an empty string if the type is not ordered.
    private String min() {
      if (!key.min().isEmpty()) {
        return key.min();
      }
      if (type == int.class || type == long.class) {
        return "1";
      }
      if (type == double.class) {
        return "0";
      }
      return type == Duration.class ? "1ms" : "";
    }

    /// Returns the configured or default value as an instance of [#type].
    ///
    /// @throws DbException `PARAMETER_INVALID` if it is malformed or out of range
    public Object read(Settings settings) {
      if (type == Map.class) {
        // The prefix is the key without its trailing '*'.
        String prefix = key.value().substring(0, key.value().length() - 1);
        Map<String, String> entries = settings.withPrefixRemoved(prefix);
        entries.forEach((name, value) -> checkNotEmpty(prefix + name, value));
        return entries;
      }
      @Nullable String text = settings.get(key.value());
      for (String alias : key.aliases()) {
        if (text == null) {
          text = settings.get(alias);
        }
      }
      if (text != null) {
        checkNotEmpty(key.value(), text);
      }
      String effective = text == null ? key.defaultValue() : text.strip();
      Object value = parse(key, type, effective);
      if (!min().isEmpty() && !isInRange(value)) {
        throw DbException.invalid("setting " + key.value(), range(), effective);
      }
      return value;
    }

    /// Returns what an empty value of the key `name` means to this setting.
    public Key.Empty emptyOf(String name) {
      boolean isOwn =
          type == Map.class
              ? name.regionMatches(true, 0, key.value(), 0, key.value().length() - 1)
                  && name.toLowerCase(Locale.ROOT).endsWith(".enable")
              : name.equalsIgnoreCase(key.value());
      return isOwn ? key.empty() : Key.Empty.UNSET;
    }

    private void checkNotEmpty(String name, String value) {
      if (value.isBlank() && emptyOf(name) == Key.Empty.REJECTED) {
        throw Settings.empty(name);
      }
    }

    private boolean isInRange(Object value) {
      return compare(value, parse(key, type, min())) >= 0
          && (key.max().isEmpty() || compare(value, parse(key, type, key.max())) <= 0);
    }

    @SuppressWarnings("unchecked")
    private static int compare(Object value, Object bound) {
      return ((Comparable<Object>) value).compareTo(bound);
    }
  }

  /// Returns the settings of a record and of its nested records, in declaration order.
  public static List<Setting> settings(Class<? extends Record> type) {
    List<Setting> settings = new ArrayList<>();
    for (RecordComponent component : type.getRecordComponents()) {
      if (!component.getType().isRecord()) {
        settings.add(setting(type, component));
      } else if (!Computed.class.isAssignableFrom(component.getType())) {
        settings.addAll(settings(component.getType().asSubclass(Record.class)));
      }
    }
    return settings;
  }

  private static Setting setting(Class<?> type, RecordComponent component) {
    Key key = component.getAnnotation(Key.class);
    if (key == null) {
      throw new IllegalStateException(type + "." + component.getName() + " has no @Key");
    }
    return new Setting(key, component.getType());
  }

  private static Object parse(Key key, Class<?> type, String text) {
    try {
      if (type == int.class) {
        return Integer.parseInt(text);
      }
      if (type == long.class) {
        return Long.parseLong(text);
      }
      if (type == double.class) {
        return Double.parseDouble(text);
      }
      if (type == boolean.class) {
        return switch (text.toLowerCase(Locale.ROOT)) {
          case "true" -> true;
          case "false" -> false;
          default -> throw new NumberFormatException(text);
        };
      }
      if (type == Duration.class) {
        return parseDuration(text, key.unit());
      }
      if (type == String.class) {
        return text;
      }
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "setting " + key.value(), "a value of type " + expected(type), "'" + text + "'")
          .causedBy(e);
    }
    throw new IllegalStateException("settings of type " + type + " are not supported");
  }

  private static String expected(Class<?> type) {
    return type == Duration.class ? "duration (like 200ms, 10s, 5m, 24h)" : type.getSimpleName();
  }

  /// Parses `200ms`, `10s`, `5m`, `24h`, `1d`, or a bare number in `unit`.
  static Duration parseDuration(String text, String unit) {
    int end = text.length();
    while (end > 0 && Character.isLetter(text.charAt(end - 1))) {
      end--;
    }
    String suffix = end == text.length() ? unit : text.substring(end);
    double amount = Double.parseDouble(text.substring(0, end).strip());
    double millis =
        switch (suffix.toLowerCase(Locale.ROOT)) {
          case "ms" -> 1;
          case "s" -> 1000;
          case "m" -> 60_000;
          case "h" -> 3_600_000;
          case "d" -> 86_400_000;
          default -> throw new NumberFormatException(text);
        };
    return Duration.ofMillis(Math.round(amount * millis));
  }
}
