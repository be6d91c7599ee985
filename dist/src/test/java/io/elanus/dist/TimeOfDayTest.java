package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.elanus.base.time.HybridTs;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Checks that the API layer converts hybrid timestamps to wall-clock time only in the places that
/// rule T-04 lists, by counting each class's calls of `physicalMs`.
@Tag("full")
class TimeOfDayTest {
  @Test
  void onlyDocumentedFieldsUseThePhysicalPartOfATimestamp() {
    JavaClasses api =
        new ClassFileImporter()
            .importPackages("io.elanus.frontend", "io.elanus.role.proxy", "io.elanus.server");

    Map<String, Long> conversions =
        api.stream()
            .filter(type -> !type.getName().matches(".*(Test|IT)"))
            .flatMap(type -> type.getAccessesFromSelf().stream())
            .filter(access ->
                access.getTargetOwner().isEquivalentTo(HybridTs.class)
                    && access.getName().equals("physicalMs"))
            .collect(
                Collectors.groupingBy(
                    access -> access.getOriginOwner().getSimpleName(), Collectors.counting()));

    assertThat(conversions)
        .containsOnly(
            Map.entry("CollectionCalls", 2L), // created_utc_timestamp(s)
            Map.entry("PartitionCalls", 1L), // created_utc_timestamps
            Map.entry("DatabaseCalls", 1L), // created_timestamp
            Map.entry("FlushCalls", 1L), // coll_seal_times
            Map.entry("ClusterView", 1L)); // ServiceTime lag
  }
}
