<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.elanus</groupId>
    <artifactId>elanus-embedded-parent</artifactId>
    <version>0.1.0-SNAPSHOT</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>elanus-embedded</artifactId>
  <name>Elanus embedded</name>
  <description>The server and its relocated libraries in one jar, for applications that embed Elanus.</description>
  <dependencies>
    <dependency>
      <groupId>io.elanus</groupId><artifactId>elanus-server</artifactId><optional>true</optional>
      <exclusions>
        <!-- In elanus-languages. -->
        <exclusion><groupId>com.huaban</groupId><artifactId>jieba-analysis</artifactId></exclusion>
        <exclusion><groupId>com.ibm.icu</groupId><artifactId>icu4j</artifactId></exclusion>
        <exclusion><groupId>com.optimaize.languagedetector</groupId><artifactId>language-detector</artifactId></exclusion>
        <exclusion><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-kuromoji</artifactId></exclusion>
        <exclusion><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-nori</artifactId></exclusion>
        <!-- Annotations that only static analysis reads. -->
        <exclusion><groupId>com.google.android</groupId><artifactId>annotations</artifactId></exclusion>
        <exclusion><groupId>com.google.code.findbugs</groupId><artifactId>jsr305</artifactId></exclusion>
        <exclusion><groupId>org.codehaus.mojo</groupId><artifactId>animal-sniffer-annotations</artifactId></exclusion>
      </exclusions>
    </dependency>
    <!-- Not relocated, so that logs reach the application's backend. -->
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <!-- Not relocated, because JNI binds native code to class names. -->
    <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><classifier>linux64</classifier><scope>runtime</scope></dependency>
    <dependency><groupId>com.github.luben</groupId><artifactId>zstd-jni</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><scope>runtime</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <configuration>
          <artifactSet>
            <excludes>
              <exclude>com.github.luben:*</exclude>
              <exclude>com.google.errorprone:*</exclude>
              <!-- The protobuf format; metrics are served as text. -->
              <exclude>io.prometheus:prometheus-metrics-exposition-formats</exclude>
              <exclude>org.jspecify:*</exclude>
              <exclude>org.rocksdb:*</exclude>
              <exclude>org.slf4j:*</exclude>
              <exclude>org.xerial.snappy:*</exclude>
            </excludes>
          </artifactSet>
          <filters combine.children="append">
            <filter>
              <!-- Only PEM parsing is used. The JDK provides the algorithms. -->
              <artifact>org.bouncycastle:bcprov-jdk18on</artifact>
              <excludes>
                <exclude>org/bouncycastle/crypto/engines/**</exclude>
                <exclude>org/bouncycastle/jcajce/provider/**</exclude>
                <exclude>org/bouncycastle/jce/provider/**</exclude>
                <exclude>org/bouncycastle/pqc/**</exclude>
              </excludes>
            </filter>
            <!-- These have the same license file as bcprov. -->
            <filter><artifact>org.bouncycastle:bcpkix-jdk18on</artifact><excludes><exclude>META-INF/LICENSE*</exclude></excludes></filter>
            <filter><artifact>org.bouncycastle:bcutil-jdk18on</artifact><excludes><exclude>META-INF/LICENSE*</exclude></excludes></filter>
            <filter>
              <artifact>com.google.api.grpc:proto-google-common-protos</artifact>
              <includes><include>com/google/rpc/**</include></includes>
            </filter>
            <filter>
              <artifact>io.grpc:grpc-services</artifact>
              <includes><include>io/grpc/health/**</include><include>io/grpc/protobuf/services/HealthS*</include></includes>
            </filter>
            <filter>
              <!-- Only the Java implementation is used. -->
              <artifact>at.yawk.lz4:lz4-java</artifact>
              <excludes><exclude>**/liblz4-java.*</exclude></excludes>
            </filter>
          </filters>
        </configuration>
      </plugin>
    </plugins>
  </build>
  <profiles>
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-jar-plugin</artifactId>
            <executions>
              <execution>
                <id>sources</id>
                <goals><goal>jar</goal></goals>
                <configuration>
                  <classifier>sources</classifier>
                  <classesDirectory>${project.basedir}/../../server/src/main/java</classesDirectory>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId>
            <configuration>
              <!-- The API of this artifact is one package of the server module. -->
              <sourcepath>${project.basedir}/../../server/src/main/java</sourcepath>
              <sourceFileIncludes><include>io/elanus/server/embedded/*.java</include></sourceFileIncludes>
              <additionalDependencies>
                <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><version>${junit.version}</version></dependency>
              </additionalDependencies>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- The native code of the build machine is added to that of Linux, where its result may be deployed. -->
    <profile>
      <id>macos</id>
      <activation><os><family>mac</family></os></activation>
      <dependencies>
        <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>${rocksdb.version}</version><classifier>osx</classifier><scope>runtime</scope></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>windows</id>
      <activation><os><family>windows</family></os></activation>
      <dependencies>
        <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>${rocksdb.version}</version><classifier>win64</classifier><scope>runtime</scope></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
