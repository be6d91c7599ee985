package io.elanus.it.fuzz;

import io.elanus.base.loop.LoopThread;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeModel;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.ProtectionDomain;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.zip.ZipEntry;
import org.jspecify.annotations.Nullable;

/// A Java agent that measures the CPU time of each task of a server's event loops. A task starts
/// again whenever it loads a class, because that cost is paid only once.
///
/// It appends `ERROR` with a stack trace to its report for a task over the limit, and `longest`
/// with the milliseconds and the thread for each new maximum.
public final class LoopTaskTimer implements ClassFileTransformer {
  private static final long LIMIT_NANOS = 250_000_000;
  private static final long SAMPLE_NANOS = 25_000_000;

  /// The methods that begin a task, by class.
  private static final Map<String, String> TASKS =
      Map.of(
          "io/elanus/base/loop/MailboxLoop", "runReporting",
          "io/netty/util/concurrent/AbstractEventExecutor", "runTask",
          "io/netty/channel/nio/NioIoHandler", "processSelectedKey");

  private static final ThreadMXBean CPU = ManagementFactory.getThreadMXBean();
  private static final Map<Thread, Long> startNanos = new ConcurrentHashMap<>();
  private static final Set<Thread> reported = ConcurrentHashMap.newKeySet();
  private static final AtomicLong longestNanos = new AtomicLong();
  private static volatile PrintStream report = System.err;

  private LoopTaskTimer() {}

  /// Writes the agent's jar next to `reportFile`, and returns the JVM option that starts it.
  static String install(Path reportFile) throws IOException {
    Path jar = reportFile.resolveSibling("timer.jar");
    String name = LoopTaskTimer.class.getName();
    String entry = name.replace('.', '/') + ".class";
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().putValue("Manifest-Version", "1.0");
    manifest.getMainAttributes().putValue("Premain-Class", name);
    try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest);
        InputStream code =
            Objects.requireNonNull(LoopTaskTimer.class.getResourceAsStream("/" + entry))) {
      out.putNextEntry(new ZipEntry(entry));
      code.transferTo(out);
    }
    return "-javaagent:" + jar + "=" + reportFile;
  }

  /// The agent's entry point.
  public static void premain(String reportFile, Instrumentation instrumentation)
      throws IOException {
    report =
        new PrintStream(
            new FileOutputStream(reportFile, /* append= */ true), true, StandardCharsets.UTF_8);
    instrumentation.addTransformer(new LoopTaskTimer());
    Thread.ofPlatform().daemon().start(LoopTaskTimer::sample);
  }

  @Override
  public byte @Nullable [] transform(
      @Nullable ClassLoader loader,
      @Nullable String name,
      @Nullable Class<?> redefined,
      @Nullable ProtectionDomain domain,
      byte[] code) {
    Long start = startNanos.get(Thread.currentThread());
    if (start != null && CPU.getCurrentThreadCpuTime() - start <= LIMIT_NANOS) {
      startNanos.put(Thread.currentThread(), CPU.getCurrentThreadCpuTime());
    }
    String task = name == null ? null : TASKS.get(name);
    if (task == null) {
      return null;
    }
    ClassFile files = ClassFile.of();
    return files.transformClass(
        files.parse(code),
        ClassTransform.transformingMethods(
            method -> method.methodName().equalsString(task),
            (method, element) -> {
              if (element instanceof CodeModel body) {
                method.withCode(out ->
                    body.forEach(
                        out.invokestatic(
                            ClassDesc.of(LoopTaskTimer.class.getName()),
                            "beginTask",
                            ConstantDescs.MTD_void)));
              } else {
                method.with(element);
              }
            }));
  }

  /// Also ends the thread's previous task, since it used no CPU time while it was idle.
  public static void beginTask() {
    if (!LoopThread.isCurrent()) {
      return;
    }
    Thread thread = Thread.currentThread();
    long now = CPU.getCurrentThreadCpuTime();
    long nanos = now - Objects.requireNonNullElse(startNanos.put(thread, now), now);
    if (nanos > longestNanos.getAndAccumulate(nanos, Math::max)) {
      report.println("longest " + nanos / 1_000_000 + " " + thread.getName());
    }
    if (!reported.remove(thread) && nanos > LIMIT_NANOS) {
      report.println("ERROR " + thread.getName() + " took " + nanos / 1_000_000 + " ms");
    }
  }

  /// Reports a slow task while it runs, because it may never end.
  private static void sample() {
    while (!Thread.interrupted()) {
      LockSupport.parkNanos(SAMPLE_NANOS);
      for (Thread thread : startNanos.keySet()) {
        long now = CPU.getThreadCpuTime(thread.threadId());
        if (now - startNanos.getOrDefault(thread, now) > LIMIT_NANOS && reported.add(thread)) {
          report.println(
              "ERROR " + thread.getName() + " " + Arrays.toString(thread.getStackTrace()));
        }
      }
    }
  }
}
