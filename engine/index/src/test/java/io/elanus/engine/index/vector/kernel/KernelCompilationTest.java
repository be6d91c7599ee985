package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.classfile.ClassFile;
import java.lang.classfile.CodeModel;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.InvokeInstruction;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests what the JIT compilers make of the SIMD kernels. A vector operation that does not become a
/// machine instruction allocates its result, so allocation reveals a slow kernel without a clock.
class KernelCompilationTest {
  private static final String VECTOR_API = "jdk/incubator/vector/";

  /// The methods that only compute constants.
  private static final Set<String> INITIALIZERS = Set.of("<clinit>", "<init>", "pairs", "signs");

  /// Returns the JVM options that imitate each kind of processor that this one can stand in for.
  static List<String> processors() {
    List<String> options = new ArrayList<>();
    boolean isX86 = Set.of("amd64", "x86_64").contains(System.getProperty("os.arch"));
    options.add("-XX:MaxVectorSize=16");
    options.add("-XX:-UseFMA");
    if (isX86) {
      // These have 512, 256 and then 128 bits. The JVM lowers a level that the processor lacks.
      options.addAll(
          List.of("-XX:UseAVX=3", "-XX:UseAVX=2", "-XX:UseAVX=1", "-XX:UseAVX=0", "-XX:UseSSE=2"));
    } else if (SimdSupport.vectorBits() > 128) {
      options.add("-XX:MaxVectorSize=" + SimdSupport.vectorBits() / Byte.SIZE);
    }
    return options;
  }

  @Tag("full")
  @ParameterizedTest
  @MethodSource("processors")
  void compiledKernelsAllocateNothingAndKeepTheirResults(String option, @TempDir Path directory)
      throws Exception {
    List<String> output = runWorkload(option, directory.resolve("output"));

    assertThat(output.stream().filter(line -> line.contains(KernelWorkload.FAULT))).isEmpty();
    assertThat(output.stream().filter(line -> line.startsWith("vector bits")))
        .singleElement()
        .isNotEqualTo("vector bits: 0");
    // Without AVX, some kernels are replaced with scalar ones.
    if (SimdSupport.HAS_CONVERSIONS && !option.matches(".*(AVX=0|SSE=2)")) {
      boolean has512Bits = output.contains("vector bits: 512");
      assertThat(
              kernels().stream()
                  .map(KernelCompilationTest::nameOf)
                  .filter(name -> has512Bits || !name.contains("Simd512"))
                  .filter(name -> output.stream().noneMatch(line -> line.contains(name + " "))))
          .as("kernels that KernelWorkload does not call")
          .isEmpty();
    }
  }

  /// Whether these two do harm depends on the callers and the processor, so a workload can miss it.
  @Test
  void kernelsNeitherPassVectorsNorReduceLanes() throws Exception {
    assertThat(kernels())
        .isNotEmpty()
        .allSatisfy(kernel -> {
          assertThat(kernel.methodType().stringValue())
              .as(nameOf(kernel))
              .doesNotContain(VECTOR_API);
          assertThat(vectorCalls(kernel)).as(nameOf(kernel)).doesNotContain("reduceLanes");
        });
  }

  /// Returns the methods that use the Vector API, which no other module is compiled with.
  private static List<MethodModel> kernels() throws Exception {
    Path classes =
        Path.of(SimdKernels.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    List<MethodModel> methods = new ArrayList<>();
    try (Stream<Path> files = Files.walk(classes)) {
      for (Path file : files.filter(path -> path.toString().endsWith(".class")).toList()) {
        methods.addAll(ClassFile.of().parse(file).methods());
      }
    }
    methods.removeIf(method ->
        INITIALIZERS.contains(method.methodName().stringValue()) || vectorCalls(method).isEmpty());
    return methods;
  }

  private static List<String> vectorCalls(MethodModel method) {
    return method.code().stream()
        .flatMap(CodeModel::elementStream)
        .filter(InvokeInstruction.class::isInstance)
        .map(InvokeInstruction.class::cast)
        .filter(call -> call.owner().asInternalName().startsWith(VECTOR_API))
        .map(call -> call.name().stringValue())
        .toList();
  }

  /// Returns the name of a method as `-XX:+PrintCompilation` prints it.
  private static String nameOf(MethodModel method) {
    String owner = method.parent().orElseThrow().thisClass().asInternalName();
    return owner.replace('/', '.') + "::" + method.methodName().stringValue();
  }

  private static List<String> runWorkload(String option, Path output) throws Exception {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                option,
                // Waiting for each compilation makes the outcome independent of the machine's load.
                "-Xbatch",
                "-XX:+PrintCompilation",
                "-Xmx64m",
                // The options of a server that affect the kernels.
                "--add-modules=jdk.incubator.vector",
                "--enable-native-access=ALL-UNNAMED",
                "-Djdk.incubator.vector.VECTOR_ACCESS_OOB_CHECK=0",
                "-XX:+UseCompactObjectHeaders",
                "-XX:+UseSerialGC",
                "-XX:CompileCommand=CompileThresholdScaling,io.elanus.engine.index.vector.kernel.Simd*::*,0.05",
                "-cp",
                System.getProperty("java.class.path"),
                KernelWorkload.class.getName())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(10, TimeUnit.MINUTES)).as("the workload has ended").isTrue();
    } finally {
      process.destroyForcibly();
    }
    List<String> lines = Files.readAllLines(output);
    assertThat(process.exitValue())
        .as("%s", lines.stream().filter(line -> !line.contains("::")).toList())
        .isZero();
    return lines;
  }
}
