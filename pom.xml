<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd"
         child.project.url.inherit.append.path="false">
  <modelVersion>4.0.0</modelVersion>
  <groupId>org.haarbiter</groupId>
  <artifactId>ha-arbiter</artifactId>
  <version>1.0.0-rc.2</version>
  <packaging>pom</packaging>
  <name>HA Arbiter</name>
  <description>Automatic failover for MySQL, MariaDB, Redis and Elasticsearch.</description>
  <url>${repository.url}</url>

  <licenses>
    <license><name>Apache-2.0</name><url>https://www.apache.org/licenses/LICENSE-2.0.txt</url><distribution>repo</distribution></license>
  </licenses>
  <developers>
    <developer><id>maintainers</id><name>The HA Arbiter maintainers</name><url>${repository.url}</url></developer>
  </developers>
  <scm child.scm.connection.inherit.append.path="false" child.scm.url.inherit.append.path="false">
    <connection>scm:git:${repository.url}</connection>
    <url>${repository.url}</url>
  </scm>

  <modules>
    <module>ha-common</module>
    <module>dns-adapter</module>
    <module>scripts/packages</module>
    <module>ha-agent</module>
    <module>ha-master</module>
    <module>ha-cli</module>
    <module>ha-client</module>
    <module>member-workload</module>
    <module>integration-tests</module>
  </modules>

  <properties>
    <!-- The HTTPS address of the public Git repository. There is none yet, and Maven Central requires one. -->
    <repository.url/>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-11-21T00:00:00Z</project.build.outputTimestamp>
    <!-- Tests on real servers (*IT): scripts/test.sh brings the servers and runs them. -->
    <skipITs>true</skipITs>
    <!-- Of Error Prone's checks only NullAway: the others take three times as long as the compiler. The profile 'thorough' has all. -->
    <errorprone.checks>-XepDisableAllChecks</errorprone.checks>
    <seeds>200</seeds>
    <!-- Half of the test classes mostly wait. Small modules use one fork, because each JVM loads and compiles the same code. -->
    <test.forks>4</test.forks>
    <!-- The optimizing compiler would take CPU time from the servers. The other flags are those of scripts/bin/launch.sh. -->
    <test.jvm.flags>-XX:TieredStopAtLevel=1 -XX:+UseSerialGC --illegal-native-access=allow --sun-misc-unsafe-memory-access=allow</test.jvm.flags>
    <netty.version>4.2.22.Final</netty.version>
    <protobuf.version>4.37.1</protobuf.version>
    <jackson.version>2.23.1</jackson.version>
    <slf4j.version>2.0.20</slf4j.version>
    <simpleclient.version>0.16.0</simpleclient.version>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
  </properties>

  <repositories>
    <repository>
      <!-- Holds one POM that the public repository lacks; see the comment in it. -->
      <id>third-party</id>
      <url>file://${maven.multiModuleProjectDirectory}/third_party/m2</url>
      <releases><checksumPolicy>ignore</checksumPolicy></releases>
    </repository>
  </repositories>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId><version>${project.version}</version><type>test-jar</type></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>dns-providers</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>dns-providers</artifactId><version>${project.version}</version><type>test-jar</type></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>dns-server</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-agent</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-master</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-master</artifactId><version>${project.version}</version><type>test-jar</type></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-cli</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>ha-client</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>member-workload</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>testkit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>simulator</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.haarbiter</groupId><artifactId>benchmarks</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.bouncycastle</groupId><artifactId>bc-jdk18on-bom</artifactId><version>1.87</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>${netty.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.fasterxml.jackson</groupId><artifactId>jackson-bom</artifactId><version>${jackson.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-bom</artifactId><version>${slf4j.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>5.14.5</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>${protobuf.version}</version></dependency>
      <dependency><groupId>org.snakeyaml</groupId><artifactId>snakeyaml-engine</artifactId><version>3.2</version></dependency>
      <dependency><groupId>org.pcollections</groupId><artifactId>pcollections</artifactId><version>5.0.0</version></dependency>
      <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>4.7.7</version></dependency>
      <dependency><groupId>net.java.dev.jna</groupId><artifactId>jna</artifactId><version>5.19.1</version></dependency>
      <dependency>
        <groupId>redis.clients</groupId><artifactId>jedis</artifactId><version>8.0.2</version>
        <exclusions>
          <!-- Redis' JSON type only: not used here. -->
          <exclusion><groupId>org.json</groupId><artifactId>json</artifactId></exclusion>
          <exclusion><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId></exclusion>
          <!-- Tokens of cloud identities, a beta: only a pool that listens to Sentinels loads its classes. -->
          <exclusion><groupId>redis.clients.authentication</groupId><artifactId>*</artifactId></exclusion>
        </exclusions>
      </dependency>
      <dependency><groupId>io.lettuce</groupId><artifactId>lettuce-core</artifactId><version>7.9.0.RELEASE</version></dependency>
      <dependency><groupId>org.redisson</groupId><artifactId>redisson</artifactId><version>4.9.0</version></dependency>
      <dependency><groupId>dnsjava</groupId><artifactId>dnsjava</artifactId><version>3.7.1</version></dependency>
      <dependency>
        <groupId>com.mysql</groupId><artifactId>mysql-connector-j</artifactId><version>26.10.0</version>
        <exclusions>
          <!-- X DevAPI and cloud authentication only: not used here. -->
          <exclusion><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></exclusion>
          <exclusion><groupId>com.oracle.oci.sdk</groupId><artifactId>*</artifactId></exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <!-- Not 4.0, which looks up the URL's host before it calls ha-client's socket factory, and needs Java 17. -->
        <groupId>org.mariadb.jdbc</groupId><artifactId>mariadb-java-client</artifactId><version>3.5.11</version>
        <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>org.springframework</groupId><artifactId>spring-context</artifactId><version>7.1.1</version></dependency>
      <dependency><groupId>com.github.freva</groupId><artifactId>ascii-table</artifactId><version>1.13.0</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient</artifactId><version>${simpleclient.version}</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient_common</artifactId><version>${simpleclient.version}</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient_hotspot</artifactId><version>${simpleclient.version}</version></dependency>
      <dependency>
        <groupId>com.alipay.sofa</groupId><artifactId>jraft-core</artifactId><version>1.4.1</version>
        <exclusions>
          <exclusion><groupId>org.ow2.asm</groupId><artifactId>asm</artifactId></exclusion>
          <exclusion><groupId>net.java.dev.jna</groupId><artifactId>jna</artifactId></exclusion>
          <exclusion><groupId>com.google.code.findbugs</groupId><artifactId>jsr305</artifactId></exclusion>
          <!-- Never on the class path: a deny-list deserialiser of Java objects, reachable from a peer's responses. -->
          <exclusion><groupId>com.alipay.sofa</groupId><artifactId>hessian</artifactId></exclusion>
          <exclusion><groupId>io.netty</groupId><artifactId>netty-all</artifactId></exclusion>
          <exclusion><groupId>com.alipay.sofa.common</groupId><artifactId>sofa-common-tools</artifactId></exclusion>
          <exclusion><groupId>com.google.guava</groupId><artifactId>guava</artifactId></exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <!-- jraft's NodeOptions needs one string class of it; nothing of its transport is used. -->
        <groupId>com.alipay.sofa</groupId><artifactId>bolt</artifactId><version>1.6.12</version>
        <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.1</version></dependency>
      <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.27.7</version></dependency>
      <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId><version>4.4.1</version></dependency>
      <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers</artifactId><version>2.0.5</version></dependency>
      <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit5</artifactId><version>1.5.1</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId><scope>test</scope></dependency>
    <!-- Makes the certificates of TestCa, which tests of most modules use. -->
    <dependency><groupId>io.netty</groupId><artifactId>netty-pkitesting</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version>
          <configuration>
            <showWarnings>true</showWarnings>
            <parameters>true</parameters>
            <compilerArgs>
              <!-- The code from protoc falls through. Error Prone checks ours. -->
              <arg>-Xlint:all,-processing,-serial,-fallthrough</arg>
              <arg>-Werror</arg>
              <arg>-XDcompilePolicy=simple</arg>
              <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
              <!-- Otherwise each concatenation is linked on first use, which slows hactl's startup. -->
              <arg>-XDstringConcat=inline</arg>
              <arg>--should-stop=ifError=FLOW</arg>
              <arg>-Xplugin:ErrorProne ${errorprone.checks} -XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/generated-sources/.* -Xep:FallThrough:ERROR -Xep:MissingCasesInEnumSwitch:ERROR -Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true</arg>
            </compilerArgs>
            <annotationProcessorPaths>
              <path><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></path>
              <path><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></path>
            </annotationProcessorPaths>
          </configuration>
        </plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-install-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
          <configuration>
            <trimStackTrace>false</trimStackTrace>
            <forkCount>${test.forks}</forkCount>
            <argLine>${test.jvm.flags} -XX:+EnableDynamicAgentLoading -Dfork=${surefire.forkNumber} -Dseeds=${seeds}</argLine>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId><artifactId>maven-failsafe-plugin</artifactId><version>3.7.0</version>
          <configuration>
            <trimStackTrace>false</trimStackTrace>
            <argLine>${test.jvm.flags}</argLine>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version>
          <executions>
            <execution>
              <id>lib</id><phase>prepare-package</phase>
              <goals><goal>copy-dependencies</goal></goals>
              <configuration><outputDirectory>${project.build.directory}/lib</outputDirectory><includeScope>runtime</includeScope></configuration>
            </execution>
            <execution>
              <!-- scripts/bin/launch.sh loads JNA's native library from there. -->
              <id>native-lib</id><phase>prepare-package</phase>
              <goals><goal>unpack-dependencies</goal></goals>
              <configuration>
                <outputDirectory>${project.build.directory}/lib</outputDirectory>
                <includeScope>runtime</includeScope>
                <includeArtifactIds>jna</includeArtifactIds>
                <includes>com/sun/jna/linux-*/*</includes>
                <!-- The scripts delete the directory before each build. -->
                <overWriteReleases>true</overWriteReleases>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <groupId>io.github.ascopes</groupId><artifactId>protobuf-maven-plugin</artifactId><version>5.1.14</version>
          <configuration><protoc>${protobuf.version}</protoc></configuration>
          <executions><execution><goals><goal>generate</goal></goals></execution></executions>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>com.diffplug.spotless</groupId><artifactId>spotless-maven-plugin</artifactId><version>3.12.0</version>
        <configuration>
          <java>
            <palantirJavaFormat><version>2.103.0</version><formatJavadoc>false</formatJavadoc></palantirJavaFormat>
            <removeUnusedImports/>
            <importOrder/>
          </java>
        </configuration>
        <executions><execution><goals><goal>check</goal></goals><phase>verify</phase></execution></executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version>
        <executions>
          <execution>
            <id>rules</id><goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <requireMavenVersion><version>[3.10,)</version></requireMavenVersion>
                <requireJavaVersion><version>[25,)</version></requireJavaVersion>
                <bannedDependencies>
                  <excludes>
                    <exclude>com.alipay.sofa:hessian</exclude>
                    <exclude>io.netty:netty-all</exclude>
                    <exclude>org.projectlombok:lombok</exclude>
                    <!-- Versions with published vulnerabilities. Add new ones here; the build fails until they are gone. -->
                    <exclude>com.fasterxml.jackson.core:jackson-core:[,2.22.2)</exclude>
                    <exclude>com.fasterxml.jackson.core:jackson-databind:[,2.22.2)</exclude>
                    <exclude>com.google.protobuf:protobuf-java:[,4.28.2)</exclude>
                    <exclude>com.mysql:mysql-connector-j:[,9.3.0)</exclude>
                    <exclude>commons-io:commons-io:[,2.14.0)</exclude>
                    <exclude>dnsjava:dnsjava:[,3.6.0)</exclude>
                    <exclude>io.netty:*:[,${netty.version})</exclude>
                    <exclude>org.apache.commons:commons-lang3:[,3.18.0)</exclude>
                    <exclude>org.assertj:assertj-core:[,3.27.7)</exclude>
                    <exclude>org.bouncycastle:*:[,1.85)</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- The build of demo.sh, bench.sh and chaos.sh: no test sources and no static analysis. -->
      <id>quick</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <proc>none</proc>
              <annotationProcessorPaths combine.self="override"/>
              <compilerArgs combine.self="override"><arg>-XDstringConcat=inline</arg></compilerArgs>
            </configuration>
            <!-- maven.test.skip would also omit the test jars, which other modules must resolve. -->
            <executions><execution><id>default-testCompile</id><phase>none</phase></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId>
            <executions><execution><id>default-test</id><phase>none</phase></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-enforcer-plugin</artifactId>
            <executions><execution><id>rules</id><phase>none</phase></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- Tests an existing build without changing it, so that several Maven processes can share a checkout. The property is the
           name of the run, whose reports go to target/tests/NAME. See maven_tests in scripts/prepare.sh. -->
      <id>prebuilt</id>
      <activation><property><name>test.run</name></property></activation>
      <properties>
        <enforcer.skip>true</enforcer.skip>
        <maven.main.skip>true</maven.main.skip>
        <mdep.skip>true</mdep.skip>
        <protobuf.skip>true</protobuf.skip>
        <skipITs>false</skipITs>
        <tempDir>surefire-${test.run}</tempDir>
        <test.reports>${maven.multiModuleProjectDirectory}/target/tests/${test.run}/reports</test.reports>
      </properties>
      <build>
        <pluginManagement>
          <plugins>
            <plugin>
              <groupId>org.apache.maven.plugins</groupId><artifactId>maven-resources-plugin</artifactId>
              <configuration><skip>true</skip></configuration>
            </plugin>
            <plugin>
              <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId>
              <configuration><skip>true</skip></configuration>
            </plugin>
            <plugin>
              <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId>
              <configuration><reportsDirectory>${test.reports}</reportsDirectory></configuration>
            </plugin>
            <plugin>
              <groupId>org.apache.maven.plugins</groupId><artifactId>maven-failsafe-plugin</artifactId>
              <configuration>
                <reportsDirectory>${test.reports}</reportsDirectory>
                <summaryFile>${test.reports}/${project.artifactId}-summary.xml</summaryFile>
              </configuration>
            </plugin>
          </plugins>
        </pluginManagement>
      </build>
    </profile>
    <profile>
      <!-- The full tier of scripts/test.sh uses it. -->
      <id>thorough</id>
      <properties>
        <!-- MixedMutabilityReturnType would reject every early return of List.of(). -->
        <errorprone.checks>-Xep:NonApiType:OFF -Xep:FutureReturnValueIgnored:OFF -Xep:MixedMutabilityReturnType:OFF</errorprone.checks>
        <seeds>400</seeds>
        <!-- The seeds occupy both cores, and another suite may be running. -->
        <test.forks>2</test.forks>
      </properties>
    </profile>
    <profile>
      <!-- Mutation testing of the cores; see docs/contributing/development.md. -->
      <id>mutation</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.pitest</groupId><artifactId>pitest-maven</artifactId><version>1.30.2</version>
            <dependencies>
              <dependency><groupId>org.pitest</groupId><artifactId>pitest-junit5-plugin</artifactId><version>1.2.3</version></dependency>
            </dependencies>
            <configuration>
              <targetClasses>
                <param>org.haarbiter.agent.core.*</param>
                <param>org.haarbiter.master.core.*</param>
              </targetClasses>
              <excludedClasses>
                <param>*Test</param>
                <param>*Test$*</param>
              </excludedClasses>
              <targetTests>
                <param>org.haarbiter.*.core.*Test</param>
                <param>org.haarbiter.*.scenario.*Test</param>
              </targetTests>
              <threads>2</threads>
              <outputFormats><format>HTML</format><format>CSV</format></outputFormats>
              <timestampedReports>false</timestampedReports>
              <failWhenNoMutations>false</failWhenNoMutations>
            </configuration>
            <executions>
              <execution><id>mutation</id><phase>test</phase><goals><goal>mutationCoverage</goal></goals></execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
