<?xml version="1.0" encoding="UTF-8"?>
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0"
          xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 http://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <!-- The distribution of one module: a .tar.gz, and the tree from which jdeb builds the Debian package. -->
  <id>tree</id>
  <formats><format>dir</format><format>tar.gz</format></formats>
  <baseDirectory>${package.name}-${package.version}</baseDirectory>
  <files>
    <file>
      <source>${project.build.directory}/${project.build.finalName}.jar</source>
      <destName>${package.main}.jar</destName><fileMode>0644</fileMode>
    </file>
    <file>
      <!-- Debian's name for the licence, which images that omit documentation keep. -->
      <source>${maven.multiModuleProjectDirectory}/LICENSE</source>
      <outputDirectory>docs</outputDirectory><destName>copyright</destName><fileMode>0644</fileMode>
    </file>
  </files>
  <fileSets>
    <fileSet>
      <directory>${project.build.directory}/lib</directory><outputDirectory>lib</outputDirectory>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${maven.multiModuleProjectDirectory}/scripts</directory><outputDirectory>bin</outputDirectory>
      <includes><include>${package.command}</include><include>${package.tool}</include><include>${package.second-tool}</include></includes>
      <fileMode>0755</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${maven.multiModuleProjectDirectory}/scripts</directory><outputDirectory>bin</outputDirectory>
      <includes><include>launch.sh</include></includes>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${maven.multiModuleProjectDirectory}/conf</directory><outputDirectory>samples</outputDirectory>
      <includes><include>ha-${package.component}*.yaml</include><include>ha-${package.component}*.conf</include><include>${package.samples}</include><include>${package.more-samples}</include><include>${package.keepalived-samples}</include></includes>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${maven.multiModuleProjectDirectory}/conf/systemd</directory><outputDirectory>systemd</outputDirectory>
      <includes><include>ha-${package.component}*.service</include></includes>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${maven.multiModuleProjectDirectory}/docs</directory><outputDirectory>docs</outputDirectory>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${project.build.directory}/manual</directory><outputDirectory/>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
    <fileSet>
      <directory>${project.basedir}/src/packages/tree</directory><outputDirectory/>
      <fileMode>0644</fileMode><directoryMode>0755</directoryMode>
    </fileSet>
  </fileSets>
</assembly>
