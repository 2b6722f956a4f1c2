<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.haarbiter</groupId><artifactId>packaging-parent</artifactId><version>1.0.0-rc.2</version>
    <relativePath>../scripts/packages</relativePath>
  </parent>
  <artifactId>ha-master</artifactId>
  <name>HA Arbiter: the quorum that decides</name>

  <properties>
    <commonmark.version>0.33.0</commonmark.version>
    <package.component>master</package.component>
    <package.rpm-requires>openssl</package.rpm-requires>
    <package.tool>archive-classes.sh</package.tool>
    <package.second-tool>make-certs.sh</package.second-tool>
    <package.samples>prometheus/*.yml</package.samples>
    <package.more-samples>grafana/*.json</package.more-samples>
  </properties>

  <dependencies>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>dns-providers</artifactId></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>dns-server</artifactId></dependency>
    <dependency>
      <!-- Exclusions here replace the managed ones, so all are listed. -->
      <groupId>com.alipay.sofa</groupId><artifactId>jraft-core</artifactId>
      <exclusions>
        <exclusion><groupId>org.ow2.asm</groupId><artifactId>asm</artifactId></exclusion>
        <exclusion><groupId>net.java.dev.jna</groupId><artifactId>jna</artifactId></exclusion>
        <exclusion><groupId>com.google.code.findbugs</groupId><artifactId>jsr305</artifactId></exclusion>
        <exclusion><groupId>com.alipay.sofa</groupId><artifactId>hessian</artifactId></exclusion>
        <exclusion><groupId>io.netty</groupId><artifactId>netty-all</artifactId></exclusion>
        <exclusion><groupId>com.alipay.sofa.common</groupId><artifactId>sofa-common-tools</artifactId></exclusion>
        <exclusion><groupId>com.google.guava</groupId><artifactId>guava</artifactId></exclusion>
        <exclusion><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <!-- The version that jraft is built against. The native library for Linux with glibc only: 20 MB, not 61. -->
      <groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>8.8.1</version><classifier>linux64</classifier>
    </dependency>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>
    <dependency><groupId>org.pcollections</groupId><artifactId>pcollections</artifactId></dependency>
    <dependency><groupId>com.alipay.sofa</groupId><artifactId>bolt</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId></dependency>
    <!-- For gRPC health checks. -->
    <dependency><groupId>io.netty</groupId><artifactId>netty-codec-http2</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <!-- The console's rendering library: one file of 7 KB. -->
    <dependency><groupId>org.webjars.npm</groupId><artifactId>lit-html</artifactId><version>3.3.2</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- Renders the documentation that alerts link to. -->
    <dependency><groupId>org.commonmark</groupId><artifactId>commonmark</artifactId><version>${commonmark.version}</version></dependency>
    <dependency><groupId>org.commonmark</groupId><artifactId>commonmark-ext-gfm-tables</artifactId><version>${commonmark.version}</version></dependency>
    <dependency><groupId>org.commonmark</groupId><artifactId>commonmark-ext-heading-anchor</artifactId><version>${commonmark.version}</version></dependency>
    <!-- Builds certificates, for which the JDK has no API. The JDK still does all cryptography. -->
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId></dependency>
    <!-- Sends the scheduled reports. 2.0.3 and older allow SMTP injection (CVE-2025-7962). -->
    <dependency><groupId>org.eclipse.angus</groupId><artifactId>angus-mail</artifactId><version>2.0.5</version><scope>runtime</scope></dependency>
    <dependency><groupId>jakarta.mail</groupId><artifactId>jakarta.mail-api</artifactId><version>2.1.5</version></dependency>
    <dependency><groupId>jakarta.activation</groupId><artifactId>jakarta.activation-api</artifactId><version>2.1.4</version></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>simpleclient</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>ha-common</artifactId><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>org.haarbiter</groupId><artifactId>dns-providers</artifactId><type>test-jar</type><scope>test</scope></dependency>
  </dependencies>

  <build>
    <resources>
      <resource><directory>src/main/resources</directory></resource>
      <!-- Served by DocumentationPages. -->
      <resource><directory>../docs</directory><targetPath>docs</targetPath></resource>
    </resources>
    <plugins>
      <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId></plugin>
      <plugin>
        <!-- The scenarios, for hactl's test of the remedies. The launcher takes any jar in target for the program. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <goals><goal>test-jar</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/test-jar</outputDirectory>
              <includes><include>org/haarbiter/master/scenario/**</include></includes>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <!-- Tests on complete masters with a CA. -->
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-failsafe-plugin</artifactId>
        <executions><execution><goals><goal>integration-test</goal><goal>verify</goal></goals></execution></executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>packages</id>
      <build>
        <plugins>
          <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-assembly-plugin</artifactId></plugin>
          <plugin><groupId>org.vafer</groupId><artifactId>jdeb</artifactId></plugin>
          <plugin><groupId>de.dentrassi.maven</groupId><artifactId>rpm</artifactId></plugin>
          <plugin><groupId>org.cyclonedx</groupId><artifactId>cyclonedx-maven-plugin</artifactId></plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <id>images</id>
      <build>
        <plugins>
          <plugin>
            <groupId>com.google.cloud.tools</groupId><artifactId>jib-maven-plugin</artifactId>
            <configuration>
              <container>
                <args><arg>--config</arg><arg>/etc/ha-arbiter/ha-master.yaml</arg></args>
                <environment><HA_HEALTH_URL>https://{host}:7301/health</HA_HEALTH_URL></environment>
              </container>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
