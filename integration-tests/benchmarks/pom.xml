<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>org.haarbiter</groupId><artifactId>integration-tests</artifactId><version>1.0.0-rc.2</version></parent>
  <artifactId>benchmarks</artifactId>
  <name>HA Arbiter: benchmarks</name>

  <dependencies>
    <dependency><groupId>org.haarbiter</groupId><artifactId>testkit</artifactId></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>dns-server</artifactId></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>member-workload</artifactId></dependency>
    <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
    <!-- The testkit needs them at run time, and the inherited test scope would hide them. -->
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>compile</scope></dependency>
    <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId><scope>compile</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId></plugin>
    </plugins>
  </build>
</project>
