package io.elanus.dist;

import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.domain.JavaPackage;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Enforces the architecture: the allowed module dependencies, no package cycles, and the packages
/// that may use each library.
@Tag("full")
class ModuleGraphTest {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

  private static final Map<Path, JavaClasses> IMPORTED = new HashMap<>();

  /// Maps each module directory to its root package.
  private static final Map<String, String> MODULES =
      Map.ofEntries(
          Map.entry("base", "io.elanus.base"),
          Map.entry("wire/core", "io.elanus.wire"),
          Map.entry("common/ingest", "io.elanus.common.ingest"),
          Map.entry("common/upgrade", "io.elanus.common.upgrade"),
          Map.entry("engine/text", "io.elanus.engine.text"),
          Map.entry("engine/expr", "io.elanus.engine.expr"),
          Map.entry("engine/index", "io.elanus.engine.index"),
          Map.entry("engine/model", "io.elanus.engine.model"),
          Map.entry("engine/documents", "io.elanus.engine.documents"),
          Map.entry("engine/storage", "io.elanus.engine.storage"),
          Map.entry("engine/log", "io.elanus.engine.log"),
          Map.entry("engine/segment", "io.elanus.engine.segment"),
          Map.entry("common/inference", "io.elanus.common.inference"),
          Map.entry("adapter/etcd", "io.elanus.adapter.etcd"),
          Map.entry("adapter/kafka", "io.elanus.adapter.kafka"),
          Map.entry("adapter/s3", "io.elanus.adapter.s3"),
          Map.entry("adapter/cloud", "io.elanus.adapter.cloud"),
          Map.entry("role/coord", "io.elanus.role.coord"),
          Map.entry("role/streaming", "io.elanus.role.streaming"),
          Map.entry("role/query", "io.elanus.role.query"),
          Map.entry("role/data", "io.elanus.role.data"),
          Map.entry("role/proxy", "io.elanus.role.proxy"),
          Map.entry("frontend", "io.elanus.frontend"),
          Map.entry("server", "io.elanus.server"),
          Map.entry("cli", "io.elanus.cli"),
          Map.entry("dist", "io.elanus.dist"));

  /// Maps each module to the modules that it may depend on.
  private static final Map<String, Set<String>> ALLOWED =
      Map.ofEntries(
          Map.entry("base", Set.of()),
          Map.entry("wire/core", Set.of("base")),
          Map.entry("common/ingest", Set.of("base", "wire/core")),
          Map.entry("engine/text", Set.of("base")),
          Map.entry("engine/expr", Set.of("base", "engine/text")),
          Map.entry("engine/index", Set.of("base")),
          Map.entry("engine/model", Set.of("base")),
          Map.entry(
              "common/inference", Set.of("base", "wire/core", "common/ingest", "engine/model")),
          Map.entry("engine/storage", Set.of("base")),
          Map.entry("engine/log", Set.of("base", "engine/storage")),
          Map.entry(
              "engine/segment",
              Set.of("base", "engine/text", "engine/expr", "engine/index", "engine/storage")),
          Map.entry("common/upgrade", Set.of("base", "wire/core", "engine/storage", "engine/log")),
          Map.entry("adapter/etcd", Set.of("base", "engine/storage")),
          Map.entry("adapter/kafka", Set.of("base", "engine/storage", "engine/log")),
          Map.entry("adapter/s3", Set.of("base", "engine/storage")),
          Map.entry("adapter/cloud", Set.of("base", "engine/storage")),
          Map.entry("role/coord", roleDependencies("engine/storage", "common/upgrade")),
          Map.entry(
              "role/streaming",
              roleDependencies("engine/storage", "engine/log", "engine/segment", "common/upgrade")),
          Map.entry(
              "role/query",
              roleDependencies(
                  "engine/storage",
                  "engine/text",
                  "engine/expr",
                  "engine/index",
                  "engine/segment")),
          Map.entry(
              "role/data",
              roleDependencies(
                  "engine/storage",
                  "engine/text",
                  "engine/expr",
                  "engine/index",
                  "engine/segment")),
          Map.entry(
              "role/proxy",
              roleDependencies("engine/text", "engine/expr", "engine/index", "common/inference")),
          Map.entry(
              "server",
              Set.of(
                  "base",
                  "wire/core",
                  "engine/text",
                  "engine/storage",
                  "engine/log",
                  "engine/segment",
                  "common/inference",
                  "common/upgrade",
                  "role/coord",
                  "role/streaming",
                  "role/query",
                  "role/data",
                  "role/proxy",
                  "frontend")),
          Map.entry(
              "frontend",
              Set.of("base", "wire/core", "common/ingest", "engine/text", "role/proxy")),
          Map.entry("cli", Set.of("base", "wire/core", "common/ingest", "frontend")),
          Map.entry(
              "dist",
              Set.of(
                  "base",
                  "cli",
                  "engine/storage",
                  "engine/log",
                  "common/upgrade",
                  "adapter/etcd",
                  "adapter/kafka",
                  "adapter/s3",
                  "adapter/cloud",
                  "frontend",
                  "server",
                  // A restore acts as the primary of an initial copy.
                  "wire/core",
                  "engine/segment",
                  "role/coord",
                  // Pruning finds the live rows of a backup as a compaction would.
                  "role/data")));

  private static Set<String> roleDependencies(String... additional) {
    Set<String> allowed = new TreeSet<>(Set.of("base", "wire/core", "common/ingest"));
    allowed.addAll(List.of(additional));
    return allowed;
  }

  private static JavaClasses classesOf(String module) {
    Path classes = ROOT.resolve(module).resolve("target/classes");
    assertThat(Files.isDirectory(classes)).as("%s is built", module).isTrue();
    return IMPORTED.computeIfAbsent(classes, new ClassFileImporter()::importPath);
  }

  /// Returns the module of a class, or an empty string for library and generated protobuf classes.
  private static String moduleOf(JavaClass target) {
    String best = "";
    for (Map.Entry<String, String> module : MODULES.entrySet()) {
      String name = target.getPackageName();
      boolean inside = (name + ".").startsWith(module.getValue() + ".");
      if (inside && !name.startsWith("io.elanus.wire.proto")) {
        best = module.getKey();
      }
    }
    return best;
  }

  @Test
  void modulesHaveOnlyAllowedDependencies() {
    List<String> violations = new ArrayList<>();
    for (String module : MODULES.keySet()) {
      for (JavaClass source : classesOf(module)) {
        for (Dependency dependency : source.getDirectDependenciesFromSelf()) {
          String target = moduleOf(dependency.getTargetClass());
          if (!target.isEmpty()
              && !target.equals(module)
              && !ALLOWED.getOrDefault(module, Set.of()).contains(target)) {
            violations.add(source.getName() + " (" + module + ") uses " + target);
          }
        }
      }
    }
    assertThat(violations.stream().distinct().toList()).isEmpty();
  }

  @Test
  void packagesOfAModuleHaveNoCycles() {
    for (Map.Entry<String, String> module : MODULES.entrySet()) {
      slices()
          .matching(module.getValue() + ".(**)")
          .should()
          .beFreeOfCycles()
          .allowEmptyShould(true)
          .check(classesOf(module.getKey()));
    }
  }

  /// Counts a package and its subpackages as one. Otherwise `a` could use `b.c` while `b` uses `a`.
  @Test
  void subpackagesHideNoCycles() {
    for (Map.Entry<String, String> module : MODULES.entrySet()) {
      JavaClasses classes = classesOf(module.getKey());
      checkChildrenHaveNoCycles(classes.getPackage(module.getValue()), classes);
    }
  }

  private static void checkChildrenHaveNoCycles(JavaPackage parent, JavaClasses classes) {
    if (parent.getSubpackages().size() > 1) {
      slices()
          .matching(parent.getName() + ".(*)..")
          .should()
          .beFreeOfCycles()
          .allowEmptyShould(true)
          .check(classes);
    }
    parent.getSubpackages().forEach(child -> checkChildrenHaveNoCycles(child, classes));
  }

  /// Complements forbiddenapis, which knows only the methods of the JDK that Maven runs on.
  @Test
  void forbidsThreadApisOfNewerJdks() {
    Set<String> methods = Set.of("sleep", "startVirtualThread", "ofVirtual", "ofPlatform");
    List<String> violations = new ArrayList<>();
    for (String module : MODULES.keySet()) {
      for (JavaClass source : classesOf(module)) {
        for (JavaMethodCall call : source.getMethodCallsFromSelf()) {
          boolean ofThread = call.getTargetOwner().isEquivalentTo(Thread.class);
          if (ofThread && methods.contains(call.getName())) {
            violations.add(source.getName());
          }
        }
      }
    }
    assertThat(violations.stream().distinct())
        .containsExactlyInAnyOrder(
            "io.elanus.base.loop.SystemThreads",
            "io.elanus.cli.client.ApiClient",
            "io.elanus.dist.ShutdownSignal",
            "io.elanus.dist.launcher.AotCache");
  }

  /// The checked mode of `NativeMemory` sees only addresses that it has handed out. The package
  /// `base.memory` only computes alignments with them, or passes them to the operating system.
  @Test
  void onlyNativeMemoryHandsOutAddressesAndRemovesBounds() {
    List<JavaMethodCall> calls =
        MODULES.keySet().stream()
            .flatMap(module -> classesOf(module).stream())
            .flatMap(source -> source.getMethodCallsFromSelf().stream())
            .filter(call -> call.getTargetOwner().isEquivalentTo(MemorySegment.class))
            .toList();
    List<JavaMethodCall> outside =
        calls.stream()
            .filter(call -> !call.getOriginOwner().getPackageName().equals("io.elanus.base.memory"))
            .toList();

    assertThat(callersOf("address", outside))
        .containsExactlyInAnyOrder("NativeMemory", "Range", "LiveRanges");
    assertThat(callersOf("reinterpret", calls)).containsExactly("NativeMemory");
  }

  private static List<String> callersOf(String method, List<JavaMethodCall> calls) {
    return calls.stream()
        .filter(call -> call.getName().equals(method))
        .map(call -> call.getOriginOwner().getSimpleName())
        .distinct()
        .toList();
  }

  @Test
  void librariesAreConfinedToTheirPackages() {
    Map<String, List<String>> allowedPackages =
        Map.ofEntries(
            Map.entry(
                "io.netty",
                List.of(
                    "io.elanus.server.transport",
                    "io.elanus.server.rpc",
                    "io.elanus.adapter.etcd")),
            Map.entry(
                "org.bouncycastle", List.of("io.elanus.server.transport", "io.elanus.dist.local")),
            Map.entry(
                "io.grpc",
                List.of(
                    "io.elanus.server",
                    "io.elanus.frontend.grpc",
                    "io.elanus.adapter.etcd",
                    "io.elanus.cli")),
            Map.entry(
                "com.google.protobuf",
                List.of(
                    "io.elanus.frontend.grpc",
                    "io.elanus.wire.status",
                    "io.elanus.wire.access",
                    "io.elanus.cli")),
            Map.entry(
                "io.elanus.wire.proto",
                List.of(
                    "io.elanus.frontend.grpc",
                    "io.elanus.wire.status",
                    "io.elanus.wire.access",
                    "io.elanus.cli")),
            Map.entry("org.eclipse.jgit", List.of("io.elanus.cli.source")),
            Map.entry("dev.hardwood", List.of("io.elanus.cli")),
            Map.entry("org.rocksdb", List.of("io.elanus.engine.storage.meta")),
            Map.entry("io.etcd", List.of("io.elanus.adapter.etcd")),
            Map.entry("org.apache.kafka", List.of("io.elanus.adapter.kafka")),
            Map.entry("software.amazon", List.of("io.elanus.adapter.s3")),
            Map.entry("com.azure", List.of("io.elanus.adapter.cloud")),
            Map.entry("com.google.api", List.of("io.elanus.adapter.cloud")),
            Map.entry("com.google.auth", List.of("io.elanus.adapter.cloud")),
            Map.entry(
                "org.locationtech", List.of("io.elanus.engine.expr", "io.elanus.common.ingest")),
            Map.entry("org.apache.lucene", List.of("io.elanus.engine.text")),
            // ICU is optional, and only the analyzers check that it is installed.
            Map.entry(
                "com.ibm.icu",
                List.of("io.elanus.engine.text.token", "io.elanus.engine.text.filter")),
            Map.entry("ai.onnxruntime", List.of("io.elanus.engine.model")),
            Map.entry("ai.djl", List.of("io.elanus.engine.model")),
            Map.entry("io.opentelemetry", List.of("io.elanus.dist.trace")));
    List<String> violations = new ArrayList<>();
    for (String module : MODULES.keySet()) {
      for (JavaClass source : classesOf(module)) {
        for (Dependency dependency : source.getDirectDependenciesFromSelf()) {
          String target = dependency.getTargetClass().getPackageName();
          for (Map.Entry<String, List<String>> library : allowedPackages.entrySet()) {
            boolean usesLibrary = (target + ".").startsWith(library.getKey() + ".");
            boolean inside =
                library.getValue().stream().anyMatch(source.getPackageName()::startsWith);
            if (usesLibrary && !inside) {
              violations.add(source.getName() + " uses " + target);
            }
          }
        }
      }
    }
    assertThat(violations.stream().distinct().toList()).isEmpty();
  }
}
