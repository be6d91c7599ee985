<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.elanus</groupId>
    <artifactId>elanus-bom</artifactId>
    <version>0.1.0-SNAPSHOT</version>
    <relativePath>bom/pom.xml</relativePath>
  </parent>
  <artifactId>elanus</artifactId>
  <packaging>pom</packaging>
  <name>Elanus</name>
  <description>A vector database compatible with Milvus 2.6 clients.</description>
  <licenses>
    <license><name>Apache-2.0</name></license>
  </licenses>

  <!-- In dependency order; see ARCHITECTURE.md. -->
  <modules>
    <module>bom</module>
    <module>base</module>
    <module>test/testkit</module>
    <module>wire/proto</module>
    <module>wire/core</module>
    <module>common/ingest</module>
    <module>engine/text</module>
    <module>engine/expr</module>
    <module>engine/index</module>
    <module>engine/storage</module>
    <module>engine/log</module>
    <module>common/upgrade</module>
    <module>engine/model</module>
    <module>engine/documents</module>
    <module>common/inference</module>
    <module>adapter/etcd</module>
    <module>adapter/kafka</module>
    <module>adapter/s3</module>
    <module>adapter/cloud</module>
    <module>engine/segment</module>
    <module>role/coord</module>
    <module>role/streaming</module>
    <module>role/query</module>
    <module>role/data</module>
    <module>role/proxy</module>
    <module>frontend</module>
    <module>server</module>
    <module>cli</module>
    <module>dist</module>
    <module>embedded</module>
    <module>embedded/core</module>
    <module>embedded/languages</module>
    <module>embedded/spring-boot</module>
    <module>embedded/process</module>
    <module>test/sim</module>
    <module>test/it</module>
    <module>test/bench</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
    <jspecify.version>1.0.1</jspecify.version>
    <junit.version>6.1.3</junit.version>
    <assertj.version>3.27.7</assertj.version>
    <archunit.version>1.5.1</archunit.version>
    <slf4j.version>2.0.20</slf4j.version>
    <logback.version>1.6.10</logback.version>
    <netty.version>4.2.22.Final</netty.version>
    <jackson.version>3.3.1</jackson.version>
    <micrometer.version>1.18.1</micrometer.version>
    <!-- Version 11 has no separate jars for macOS and Windows. RocksEntryStore fixes the file format. -->
    <rocksdb.version>10.10.1.1</rocksdb.version>
    <caffeine.version>3.3.1</caffeine.version>
    <commons-cli.version>1.11.0</commons-cli.version>
    <snakeyaml.version>3.2</snakeyaml.version>
    <bcrypt.version>0.10.2</bcrypt.version>
    <bouncycastle.version>1.87</bouncycastle.version>
    <commons-csv.version>1.14.1</commons-csv.version>
    <commons-io.version>2.22.0</commons-io.version>
    <hash4j.version>0.32.0</hash4j.version>
    <re2j.version>1.9</re2j.version>
    <jgit.version>8.0.0.202612020050-r</jgit.version>
    <tika.version>4.3.0</tika.version>
    <jsoup.version>1.24.1</jsoup.version>
    <jts.version>1.20.0</jts.version>
    <!-- Version 10.6 changes the Thai stop words, and so the terms of stored rows. See StoredTermsTest and decision 0010. -->
    <lucene.version>10.5.2</lucene.version>
    <!-- Version 79 changes the pinyin and word boundaries of some characters, and so the terms of stored rows. -->
    <icu4j.version>78.3</icu4j.version>
    <jieba.version>1.0.2</jieba.version>
    <language.detector.version>0.6</language.detector.version>
    <!-- Since 1.29, the Linux library sends telemetry (docs/internals/decisions/0013). -->
    <onnxruntime.version>1.28.0</onnxruntime.version>
    <tokenizers.version>0.42.0</tokenizers.version>
    <milvus.sdk.version>2.6.22</milvus.sdk.version>
    <jackson.annotations.version>2.23</jackson.annotations.version>
    <!-- Only other libraries use Jackson 2. They ask for a version with CVE-2026-68498. -->
    <jackson2.core.version>2.23.1</jackson2.core.version>
    <!-- Version 0.8.8 is untested: its dependency vertx-grpc 4.5.32 could not be downloaded. -->
    <jetcd.version>0.8.7</jetcd.version>
    <kafka.version>4.4.0</kafka.version>
    <!-- Compression codecs for Parquet import, shared with the Kafka client. -->
    <brotli.version>0.1.2</brotli.version>
    <lz4.version>1.17.1</lz4.version>
    <snappy.version>1.1.10.13</snappy.version>
    <zstd.version>1.6.0-3</zstd.version>
    <!-- Writes Parquet for `elanus export`. -->
    <hardwood.version>1.1.0.Final</hardwood.version>
    <awssdk.version>2.61.10</awssdk.version>
    <azure.blob.version>12.37.3</azure.blob.version>
    <azure.identity.version>1.19.1</azure.identity.version>
    <azure.http.version>1.4.0</azure.http.version>
    <google.storage.version>v1-rev20261117-2.9.4</google.storage.version>
    <google.client.version>2.9.4</google.client.version>
    <google.http.version>2.2.1</google.http.version>
    <google.auth.version>1.61.0</google.auth.version>
    <!-- The version that jetcd brings. -->
    <failsafe.version>3.3.2</failsafe.version>
    <!-- Version 1.69 is untested: its opentelemetry-exporter-sender-grpc-managed-channel could not be downloaded. -->
    <opentelemetry.version>1.68.0</opentelemetry.version>
    <!-- The web console's libraries. The files of all but htm are checked in; see decision 0017. -->
    <preact.version>11.3.1</preact.version>
    <htm.version>3.1.1</htm.version>
    <uplot.version>1.6.32</uplot.version>
    <papaparse.version>5.7.2</papaparse.version>
    <umap-js.version>1.4.0</umap-js.version>
    <spring-boot.version>4.2.1</spring-boot.version>
    <jmh.version>1.37</jmh.version>
    <lint.flags>-Xlint:all,-processing,-serial,-classfile,-path</lint.flags>
    <test.jvm.flags>--add-modules jdk.incubator.vector -Djdk.incubator.vector.VECTOR_ACCESS_OOB_CHECK=0 -Delanus.checkedMemory=true -Delanus.full=${elanus.full} --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow -XX:+UseCompactObjectHeaders -XX:+UseSerialGC -Xms256m -Xmx1g -XX:TieredStopAtLevel=${test.jit.level} -XX:ReservedCodeCacheSize=240m</test.jvm.flags>
    <!-- Most test JVMs exit before the optimizing compiler pays off. Without it, they use the scalar kernels. -->
    <test.jit.level>1</test.jit.level>
    <!-- The level of the modules whose results depend on the SIMD kernels, or whose tests are compute-bound. -->
    <compute.jit.level>1</compute.jit.level>
    <!-- A JUnit tag expression that selects the tests, and whether they run at their full size. See CONTRIBUTING.md. -->
    <test.tags>!full &amp; !deadline &amp; !long</test.tags>
    <elanus.full>false</elanus.full>
    <surefire.version>3.7.0</surefire.version>
    <!-- So that -Dtest and -Dit.test work together with -am. -->
    <surefire.failIfNoSpecifiedTests>false</surefire.failIfNoSpecifiedTests>
    <failsafe.failIfNoSpecifiedTests>false</failsafe.failIfNoSpecifiedTests>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>${junit.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>${netty.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-bom</artifactId><version>${opentelemetry.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>tools.jackson</groupId><artifactId>jackson-bom</artifactId><version>${jackson.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>${jspecify.version}</version></dependency>
      <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_annotations</artifactId><version>${errorprone.version}</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
      <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>${logback.version}</version></dependency>
      <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-core</artifactId><version>${logback.version}</version></dependency>
      <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-core</artifactId><version>${micrometer.version}</version></dependency>
      <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-registry-prometheus</artifactId><version>${micrometer.version}</version></dependency>
      <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>${rocksdb.version}</version><classifier>linux64</classifier></dependency>
      <dependency><groupId>com.github.ben-manes.caffeine</groupId><artifactId>caffeine</artifactId><version>${caffeine.version}</version></dependency>
      <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId><version>${commons-cli.version}</version></dependency>
      <dependency><groupId>org.snakeyaml</groupId><artifactId>snakeyaml-engine</artifactId><version>${snakeyaml.version}</version></dependency>
      <dependency><groupId>at.favre.lib</groupId><artifactId>bcrypt</artifactId><version>${bcrypt.version}</version></dependency>
      <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId><version>${bouncycastle.version}</version></dependency>
      <dependency><groupId>org.apache.commons</groupId><artifactId>commons-csv</artifactId><version>${commons-csv.version}</version></dependency>
      <dependency><groupId>commons-io</groupId><artifactId>commons-io</artifactId><version>${commons-io.version}</version></dependency>
      <dependency><groupId>com.dynatrace.hash4j</groupId><artifactId>hash4j</artifactId><version>${hash4j.version}</version></dependency>
      <dependency><groupId>com.google.re2j</groupId><artifactId>re2j</artifactId><version>${re2j.version}</version></dependency>
      <dependency><groupId>org.jsoup</groupId><artifactId>jsoup</artifactId><version>${jsoup.version}</version></dependency>
      <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-core</artifactId><version>${jackson2.core.version}</version></dependency>
      <dependency><groupId>org.locationtech.jts</groupId><artifactId>jts-core</artifactId><version>${jts.version}</version></dependency>
      <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-common</artifactId><version>${lucene.version}</version></dependency>
      <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-kuromoji</artifactId><version>${lucene.version}</version></dependency>
      <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-nori</artifactId><version>${lucene.version}</version></dependency>
      <dependency><groupId>com.ibm.icu</groupId><artifactId>icu4j</artifactId><version>${icu4j.version}</version></dependency>
      <dependency>
        <!-- Only its dictionary is used. -->
        <groupId>com.huaban</groupId><artifactId>jieba-analysis</artifactId><version>${jieba.version}</version>
        <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
      </dependency>
      <dependency>
        <!-- Only its profiles are used. -->
        <groupId>com.optimaize.languagedetector</groupId><artifactId>language-detector</artifactId><version>${language.detector.version}</version>
        <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>com.microsoft.onnxruntime</groupId><artifactId>onnxruntime</artifactId><version>${onnxruntime.version}</version></dependency>
      <dependency>
        <groupId>ai.djl.huggingface</groupId><artifactId>tokenizers</artifactId><version>${tokenizers.version}</version>
        <exclusions>
          <!-- Needed only for GPUs and model archives. -->
          <exclusion><groupId>net.java.dev.jna</groupId><artifactId>jna</artifactId></exclusion>
          <exclusion><groupId>org.apache.commons</groupId><artifactId>commons-compress</artifactId></exclusion>
        </exclusions>
      </dependency>
      <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>${assertj.version}</version></dependency>
      <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit6</artifactId><version>${archunit.version}</version></dependency>
      <dependency><groupId>io.milvus</groupId><artifactId>milvus-sdk-java</artifactId><version>${milvus.sdk.version}</version></dependency>
      <dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId><version>${jetcd.version}</version></dependency>
      <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>${kafka.version}</version></dependency>
      <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka.version}</version></dependency>
      <dependency>
        <groupId>dev.hardwood</groupId><artifactId>hardwood-core</artifactId><version>${hardwood.version}</version>
        <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>org.brotli</groupId><artifactId>dec</artifactId><version>${brotli.version}</version></dependency>
      <dependency><groupId>at.yawk.lz4</groupId><artifactId>lz4-java</artifactId><version>${lz4.version}</version></dependency>
      <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><version>${snappy.version}</version></dependency>
      <dependency><groupId>com.github.luben</groupId><artifactId>zstd-jni</artifactId><version>${zstd.version}</version></dependency>
      <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>${awssdk.version}</version></dependency>
      <dependency><groupId>software.amazon.awssdk</groupId><artifactId>sts</artifactId><version>${awssdk.version}</version></dependency>
      <dependency><groupId>software.amazon.awssdk</groupId><artifactId>url-connection-client</artifactId><version>${awssdk.version}</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_annotations</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version></plugin>
        <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
        <plugin>
          <artifactId>maven-surefire-plugin</artifactId><version>${surefire.version}</version>
          <configuration>
            <argLine>${test.jvm.flags}</argLine>
            <trimStackTrace>false</trimStackTrace>
            <includes>
              <include>**/*Test.java</include>
              <include>**/*Properties.java</include>
            </includes>
            <groups>${test.tags}</groups>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-failsafe-plugin</artifactId><version>${surefire.version}</version>
          <configuration>
            <argLine>${test.jvm.flags}</argLine>
            <trimStackTrace>false</trimStackTrace>
            <classesDirectory>${project.build.outputDirectory}</classesDirectory>
            <groups>${test.tags}</groups>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version>
          <configuration>
            <showWarnings>true</showWarnings>
            <compilerArgs>
              <arg>-parameters</arg>
            </compilerArgs>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin><artifactId>maven-compiler-plugin</artifactId></plugin>
      <plugin><artifactId>maven-surefire-plugin</artifactId></plugin>
      <plugin>
        <artifactId>maven-failsafe-plugin</artifactId>
        <executions>
          <execution>
            <id>integration</id>
            <goals><goal>integration-test</goal><goal>verify</goal></goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId><artifactId>spotless-maven-plugin</artifactId><version>3.12.0</version>
        <configuration>
          <java>
            <includes><include>src/main/java/**/*.java</include><include>src/test/java/**/*.java</include></includes>
            <googleJavaFormat><version>2.0.0</version></googleJavaFormat>
          </java>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Runs the tests at their full size, and adds those with @Tag("full"), except the long ones and those that must run alone. -->
    <profile>
      <id>full</id>
      <properties>
        <test.tags>!deadline &amp; !long</test.tags>
        <elanus.full>true</elanus.full>
        <compute.jit.level>4</compute.jit.level>
      </properties>
    </profile>
    <!-- Adds the source and Javadoc jars. Used by dist/release.sh. -->
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-source-plugin</artifactId><version>3.5.0</version>
            <executions><execution><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId><version>3.12.0</version>
            <configuration>
              <!-- The compiler has already checked the comments. -->
              <doclint>none</doclint>
              <quiet>true</quiet>
              <detectOfflineLinks>false</detectOfflineLinks>
              <additionalOptions>--add-modules jdk.incubator.vector --no-fonts</additionalOptions>
            </configuration>
            <executions><execution><goals><goal>jar</goal></goals></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- A test named with -Dtest or -Dit.test runs whatever its tier. -->
    <profile>
      <id>named-test</id>
      <activation><property><name>test</name></property></activation>
      <properties><test.tags/></properties>
    </profile>
    <profile>
      <id>named-integration-test</id>
      <activation><property><name>it.test</name></property></activation>
      <properties><test.tags/></properties>
    </profile>
    <!-- Static analysis of the sources that the build compiles. `.ci/run analysis` applies it to all of them. -->
    <profile>
      <id>analysis</id>
      <properties>
        <!--
          StringConcatToTextBlock is off because test data, such as CSV, spells out line endings that a text block would hide.
          ArrayRecordComponent is off because records carry vectors and encoded bytes, which a list would box or copy.
          MixedMutabilityReturnType is off because callers do not modify a returned collection, so a method may return
          List.of() on one path and an ArrayList on another.
        -->
        <errorprone.flags>-Xplugin:ErrorProne -XepDisableWarningsInGeneratedCode -Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true -Xep:StringConcatToTextBlock:OFF -Xep:ArrayRecordComponent:OFF -Xep:MixedMutabilityReturnType:OFF</errorprone.flags>
      </properties>
      <build>
        <pluginManagement>
          <plugins>
            <plugin>
              <artifactId>maven-compiler-plugin</artifactId>
              <configuration>
                <!--
                  javac finds its Markdown parser through the context class loader, which only this mode sets to the JDK's.
                  Without that parser, doclint silently ignores the references in /// comments.
                -->
                <forceLegacyJavacApi>true</forceLegacyJavacApi>
                <annotationProcessorPaths>
                  <path><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></path>
                  <path><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></path>
                </annotationProcessorPaths>
                <compilerArgs combine.children="append">
                  <arg>${lint.flags}</arg>
                  <arg>-Werror</arg>
                  <arg>-Xdoclint:reference,syntax,html</arg>
                  <!-- See .ci/SharedPluginLoader.java. -->
                  <arg>-XDprocloader=SharedPluginLoader</arg>
                  <arg>-XDcompilePolicy=simple</arg>
                  <arg>--should-stop=ifError=FLOW</arg>
                  <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
                </compilerArgs>
                <compilerArgument>${errorprone.flags}</compilerArgument>
                <!-- Tests leave operations pending on purpose, to crash or overtake them, and then assert on their effects. -->
                <testCompilerArgument>${errorprone.flags} -Xep:FutureReturnValueIgnored:OFF</testCompilerArgument>
              </configuration>
            </plugin>
          </plugins>
        </pluginManagement>
        <plugins>
          <plugin>
            <artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version>
            <executions>
              <execution>
                <id>tools-and-dependencies</id>
                <goals><goal>enforce</goal></goals>
                <configuration>
                  <rules>
                    <requireMavenVersion><version>[3.10.0,)</version></requireMavenVersion>
                    <requireJavaVersion><version>[25,)</version></requireJavaVersion>
                    <banDuplicatePomDependencyVersions/>
                    <bannedDependencies>
                      <!-- These duplicate a library that is already used, or conflict with CONTRIBUTING.md. -->
                      <excludes>
                        <exclude>commons-logging</exclude>
                        <exclude>log4j</exclude>
                        <exclude>com.fasterxml.jackson.core:jackson-databind</exclude>
                        <exclude>junit:junit</exclude>
                        <exclude>org.mockito</exclude>
                        <exclude>org.projectlombok</exclude>
                      </excludes>
                      <includes>
                        <!-- Transitive dependencies of the Kafka broker that tests start. -->
                        <include>com.fasterxml.jackson.core:jackson-databind:*:*:test</include>
                        <include>commons-logging:commons-logging:*:*:test</include>
                        <!-- Spring 7 needs it, and the application provides both. -->
                        <include>commons-logging:commons-logging:*:*:provided</include>
                      </includes>
                      <searchTransitive>true</searchTransitive>
                    </bannedDependencies>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-checkstyle-plugin</artifactId><version>3.6.0</version>
            <dependencies>
              <dependency><groupId>com.puppycrawl.tools</groupId><artifactId>checkstyle</artifactId><version>14.6.0</version></dependency>
            </dependencies>
            <configuration>
              <configLocation>${maven.multiModuleProjectDirectory}/config/checkstyle.xml</configLocation>
              <consoleOutput>true</consoleOutput>
              <violationSeverity>warning</violationSeverity>
            </configuration>
            <executions>
              <execution>
                <!-- Run as checkstyle:check@sizes, together with the format check. -->
                <id>sizes</id>
                <phase>none</phase>
                <goals><goal>check</goal></goals>
                <configuration>
                  <sourceDirectories>
                    <sourceDirectory>${project.basedir}/src/main/java</sourceDirectory>
                    <sourceDirectory>${project.basedir}/src/test/java</sourceDirectory>
                  </sourceDirectories>
                  <propertyExpansion>suppressions=${maven.multiModuleProjectDirectory}/config/checkstyle-suppressions.xml</propertyExpansion>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>de.thetaphi</groupId><artifactId>forbiddenapis</artifactId><version>3.11</version>
            <configuration>
              <signaturesFiles><signaturesFile>${maven.multiModuleProjectDirectory}/config/forbidden-apis.txt</signaturesFile></signaturesFiles>
              <failOnMissingClasses>false</failOnMissingClasses>
              <excludes>
                <!-- The system implementations of the injected interfaces. -->
                <exclude>io/elanus/base/time/System*.class</exclude>
                <exclude>io/elanus/base/loop/System*.class</exclude>
                <!-- The shutdown hooks. -->
                <exclude>io/elanus/dist/launcher/AotCache.class</exclude>
                <exclude>io/elanus/dist/ShutdownSignal.class</exclude>
                <!-- The command line sleeps between polls and retries; it never runs in the simulator. -->
                <exclude>io/elanus/cli/client/ApiClient.class</exclude>
              </excludes>
            </configuration>
            <executions>
              <execution>
                <goals><goal>check</goal></goals>
                <phase>process-classes</phase>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
