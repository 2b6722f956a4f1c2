<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>org.haarbiter</groupId><artifactId>integration-tests</artifactId><version>1.0.0-rc.2</version></parent>
  <artifactId>system-tests</artifactId>
  <name>HA Arbiter: system tests</name>

  <properties>
    <it.java>${java.home}/bin/java</it.java>
  </properties>

  <dependencies>
    <!-- All other modules, so that a parallel build runs this one alone: under CPU load, healthy servers look dead. -->
    <dependency><groupId>org.haarbiter</groupId><artifactId>testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>benchmarks</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>simulator</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>simulator</artifactId><version>${project.version}</version><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-cli</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>dns-providers</artifactId><type>test-jar</type><scope>test</scope></dependency>
    <!-- Clients of Redis Sentinel, as applications use them. -->
    <dependency><groupId>io.lettuce</groupId><artifactId>lettuce-core</artifactId><scope>test</scope></dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-jdbc</artifactId><version>4.2.1</version><scope>test</scope>
      <exclusions><exclusion><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-logging</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-flyway</artifactId><version>4.2.1</version><scope>test</scope></dependency>
    <!-- Libraries that applications use with ha-client; connect-application.md lists their versions. -->
    <dependency><groupId>com.alibaba</groupId><artifactId>druid</artifactId><version>1.2.28</version><scope>test</scope></dependency>
    <dependency><groupId>org.apache.tomcat</groupId><artifactId>tomcat-jdbc</artifactId><version>11.0.30</version><scope>test</scope></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-dbcp2</artifactId><version>2.14.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.flywaydb</groupId><artifactId>flyway-mysql</artifactId><version>13.15.0</version><scope>test</scope></dependency>
    <dependency>
      <groupId>org.liquibase</groupId><artifactId>liquibase-core</artifactId><version>5.0.5</version><scope>test</scope>
      <!-- Its version is banned, and the member service brings a newer one. -->
      <exclusions><exclusion><groupId>org.apache.commons</groupId><artifactId>commons-lang3</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>org.jooq</groupId><artifactId>jooq</artifactId><version>3.21.10</version><scope>test</scope></dependency>
    <dependency><groupId>org.mybatis</groupId><artifactId>mybatis</artifactId><version>3.6.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.hibernate.orm</groupId><artifactId>hibernate-core</artifactId><version>7.4.18.Final</version><scope>test</scope></dependency>
    <!-- Hibernate's version. Another library would select 1.3, whose classes are in javax. -->
    <dependency><groupId>jakarta.transaction</groupId><artifactId>jakarta.transaction-api</artifactId><version>2.0.1</version><scope>test</scope></dependency>
    <dependency><groupId>org.redisson</groupId><artifactId>redisson</artifactId><scope>test</scope></dependency>
    <!-- A browser for the console. -->
    <dependency><groupId>org.seleniumhq.selenium</groupId><artifactId>selenium-chrome-driver</artifactId><version>4.55.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.seleniumhq.selenium</groupId><artifactId>selenium-support</artifactId><version>4.55.0</version><scope>test</scope></dependency>
    <!-- Only for its copy of axe-core, the accessibility checker. -->
    <dependency>
      <groupId>com.deque.html.axe-core</groupId><artifactId>selenium</artifactId><version>4.14.1</version><scope>test</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- Validates API responses against the OpenAPI description. The excluded libraries are for YAML schemas and dates. -->
    <dependency>
      <groupId>com.networknt</groupId><artifactId>json-schema-validator</artifactId><version>3.0.9</version><scope>test</scope>
      <exclusions>
        <exclusion><groupId>tools.jackson.dataformat</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>com.ethlo.time</groupId><artifactId>itu</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit5</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <!-- This module has only tests. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <configuration><skipIfEmpty>true</skipIfEmpty></configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-install-plugin</artifactId>
        <configuration><skip>true</skip></configuration>
      </plugin>
      <plugin>
        <!-- System tests start hundreds of masters and agents. They use CDS archives, as installed ones do. -->
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
        <executions>
          <execution>
            <phase>pre-integration-test</phase><goals><goal>exec</goal></goals>
            <configuration>
              <skip>${skipITs}</skip>
              <executable>${project.basedir}/../../scripts/bin/archive-classes.sh</executable>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-failsafe-plugin</artifactId>
        <configuration>
          <!-- *IT starts real servers: scripts/install-servers.sh installs them, -DskipITs=false runs these tests. -->
          <!-- scripts/test.sh gives each suite a network namespace if the host allows it: see src/test/netns-jvm/bin/java. -->
          <jvm>${it.java}</jvm>
          <environmentVariables>
            <TEST_JAVA>${java.home}</TEST_JAVA>
            <!-- For the member service, which no test runs for long enough to gain from the optimizing compiler. The other launchers have it. -->
            <HA_ARBITER_JAVA_OPTIONS>-XX:TieredStopAtLevel=1</HA_ARBITER_JAVA_OPTIONS>
          </environmentVariables>
        </configuration>
        <executions>
          <execution><goals><goal>integration-test</goal><goal>verify</goal></goals></execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- Engine tests mostly wait and have their own addresses, so three classes run in parallel, longest first (@Order). -->
      <id>parallel-classes</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-failsafe-plugin</artifactId>
            <configuration>
              <properties>
                <configurationParameters>
                  junit.jupiter.execution.parallel.enabled = true
                  junit.jupiter.execution.parallel.mode.default = same_thread
                  junit.jupiter.execution.parallel.mode.classes.default = concurrent
                  junit.jupiter.execution.parallel.config.strategy = fixed
                  junit.jupiter.execution.parallel.config.fixed.parallelism = 3
                  junit.jupiter.testclass.order.default = org.junit.jupiter.api.ClassOrderer$OrderAnnotation
                </configurationParameters>
              </properties>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
