package io.elanus.wire.codec;

import java.lang.reflect.Constructor;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.deser.ValueInstantiator;
import tools.jackson.databind.deser.std.StdValueInstantiator;
import tools.jackson.databind.introspect.AnnotatedConstructor;
import tools.jackson.databind.module.SimpleValueInstantiators;

/// Creates records through reflection, which caches its invoker. Jackson builds a method handle for
/// each object, which takes a quarter of the time to load a large catalog.
///
/// Thread-safe.
final class ConstructorInstantiator extends StdValueInstantiator {
  private final Constructor<?> constructor;

  private ConstructorInstantiator(StdValueInstantiator standard, Constructor<?> constructor) {
    super(standard);
    this.constructor = constructor;
  }

  @Override
  public Object createFromObjectWith(DeserializationContext context, Object[] args) {
    try {
      return constructor.newInstance(args);
    } catch (ReflectiveOperationException | IllegalArgumentException e) {
      return super.createFromObjectWith(context, args); // Reports the failure as usual.
    }
  }

  /// Installs the instantiator for all records.
  static final class ForRecords extends SimpleValueInstantiators {
    private static final long serialVersionUID = 1;

    @Override
    public ValueInstantiator modifyValueInstantiator(
        DeserializationConfig config, BeanDescription.Supplier bean, ValueInstantiator original) {
      return bean.getBeanClass().isRecord()
              && original instanceof StdValueInstantiator standard
              && standard.getWithArgsCreator() instanceof AnnotatedConstructor creator
          ? new ConstructorInstantiator(standard, creator.getAnnotated())
          : original;
    }
  }
}
