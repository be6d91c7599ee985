<?xml version="1.0"?>
<!DOCTYPE module PUBLIC "-//Checkstyle//DTD Checkstyle Configuration 1.3//EN" "https://checkstyle.org/dtds/configuration_1_3.dtd">
<!-- Sizes only; the formatter and Error Prone hold the rest. -->
<module name="Checker">
  <module name="FileLength">
    <property name="fileExtensions" value="java"/>
    <property name="max" value="1200"/>
  </module>
  <module name="FileLength">
    <property name="id" value="mainLength"/>
    <property name="fileExtensions" value="java"/>
    <property name="max" value="800"/>
  </module>
  <module name="SuppressionSingleFilter">
    <property name="id" value="mainLength"/>
    <property name="files" value="[/\\]src[/\\]test[/\\]"/>
  </module>
  <module name="TreeWalker">
    <module name="SuppressionXpathFilter">
      <property name="file" value="${suppressions}"/>
    </module>
    <module name="MethodLength">
      <property name="max" value="70"/>
    </module>
    <module name="ParameterNumber">
      <property name="max" value="7"/>
      <property name="tokens" value="METHOD_DEF, CTOR_DEF"/>
      <property name="ignoreOverriddenMethods" value="true"/>
    </module>
  </module>
</module>
