<?xml version="1.0"?>
<!DOCTYPE suppressions PUBLIC "-//Checkstyle//DTD SuppressionXpathFilter Experimental Configuration 1.2//EN" "https://checkstyle.org/dtds/suppressions_1_2_xpath_experimental.dtd">
<!-- What is over the limits, method by method; entries may go, none may come. -->
<suppressions>
  <!-- The columns of a table of cases. -->
  <suppress-xpath checks="ParameterNumber" files="GuaranteeTsTest\.java" query="//METHOD_DEF/IDENT[@text='resolvesEachConsistencyLevel']"/>
  <!-- One switch over all expressions. -->
  <suppress-xpath checks="MethodLength" files="NaiveEvaluator\.java" query="//METHOD_DEF[./IDENT[@text='eval']]"/>
</suppressions>
