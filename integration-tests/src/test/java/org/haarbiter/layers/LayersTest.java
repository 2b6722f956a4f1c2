package org.haarbiter.layers;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/** What may see what. docs/design.md says why. */
@AnalyzeClasses(packages = "org.haarbiter", importOptions = ImportOption.DoNotIncludeTests.class)
class LayersTest {

    /** Time, chance and order are arguments of a core; it does nothing but compute. */
    @ArchTest
    static final ArchRule COMMON_IS_SEEN_BY_CORES_ONLY_AS_WORDS = classes()
            .that()
            .resideInAnyPackage("org.haarbiter.agent.core..", "org.haarbiter.master.core..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "java.lang..",
                    "java.time", // to say a time that is given, never to ask for it; see below
                    "java.util",
                    "java.util.function..",
                    "java.util.stream..",
                    "org.jspecify..",
                    "org.pcollections", // sorted maps that share what they have in common
                    "org.haarbiter.words..",
                    "org.haarbiter.agent.engine",
                    "org.haarbiter.agent.core..",
                    "org.haarbiter.master.core..");

    @ArchTest
    static final ArchRule CORES_READ_NO_CLOCK = noClasses()
            .that()
            .resideInAPackage("..core..")
            .should()
            .callMethod(System.class, "nanoTime")
            .orShould()
            .callMethod(System.class, "currentTimeMillis")
            .orShould()
            .callMethod(java.time.Instant.class, "now")
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(java.time.Clock.class)
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(Thread.class)
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(java.util.HashMap.class, java.util.IdentityHashMap.class, java.util.WeakHashMap.class)
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(java.util.HashSet.class)
            .because("an order that changes between runs, or a clock, makes a decision unrepeatable");

    @ArchTest
    static final ArchRule WORDS_SEE_NOTHING_OF_OURS = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.words..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "org.haarbiter.wire..",
                    "org.haarbiter.link..",
                    "org.haarbiter.settings..",
                    "org.haarbiter.agent..",
                    "org.haarbiter.master..",
                    "org.haarbiter.dns..");

    @ArchTest
    static final ArchRule AGENTS_SEE_NO_MASTER = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.agent..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.master..", "org.haarbiter.dns..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule MASTERS_SEE_NO_AGENT = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.master..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule DNS_SEES_ONLY_COMMON = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.dns..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent..", "org.haarbiter.master..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule THE_CLI_SEES_ONLY_COMMON = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.cli..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent..", "org.haarbiter.master..", "org.haarbiter.dns..");

    @ArchTest
    static final ArchRule THE_MEMBER_SERVICE_SEES_ONLY_COMMON = noClasses()
            .that()
            .resideInAPackage("org.haarbiter.member..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "org.haarbiter.agent..", "org.haarbiter.master..", "org.haarbiter.dns..", "org.haarbiter.cli..");

    @ArchTest
    static final ArchRule JRAFT_STAYS_BEHIND_ITS_EDGE = noClasses()
            .that()
            .resideInAPackage("org.haarbiter..")
            .and()
            .resideOutsideOfPackage("org.haarbiter.master.raft..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("com.alipay..");

    @ArchTest
    static final ArchRule ENGINES_ARE_KNOWN_ONLY_WHERE_THE_AGENT_IS_PUT_TOGETHER = noClasses()
            .that()
            .resideInAnyPackage("org.haarbiter.agent.core..", "org.haarbiter.master..", "org.haarbiter.words..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("org.haarbiter.agent.engine.*..");

    @ArchTest
    static final ArchRule ONLY_MAIN_CLASSES_END_THE_PROCESS = noClasses()
            .that()
            .haveSimpleNameNotEndingWith("Main")
            .and()
            .doNotHaveSimpleName("Hactl")
            .and()
            .resideInAnyPackage(
                    "org.haarbiter.agent..",
                    "org.haarbiter.master..",
                    "org.haarbiter.dns..",
                    "org.haarbiter.cli..",
                    "org.haarbiter.words..",
                    "org.haarbiter.link..",
                    "org.haarbiter.settings..")
            .should()
            .callMethod(System.class, "exit", int.class)
            .orShould()
            .callMethod(Runtime.class, "halt", int.class);

    /** State, what was heard of it, what follows by itself, what persons want: each room sees those before it. */
    @ArchTest
    static final ArchRule ROOMS_OF_THE_MASTERS_CORE = layeredArchitecture()
            .consideringOnlyDependenciesInAnyPackage("org.haarbiter.master.core..")
            .layer("state")
            .definedBy("org.haarbiter.master.core.state")
            .layer("hearing")
            .definedBy("org.haarbiter.master.core.hearing")
            .layer("rules")
            .definedBy("org.haarbiter.master.core.rules")
            .layer("acts")
            .definedBy("org.haarbiter.master.core.acts")
            .layer("core")
            .definedBy("org.haarbiter.master.core")
            .whereLayer("core")
            .mayNotBeAccessedByAnyLayer()
            .whereLayer("acts")
            .mayOnlyBeAccessedByLayers("core")
            .whereLayer("rules")
            .mayOnlyBeAccessedByLayers("acts", "core")
            .whereLayer("hearing")
            .mayOnlyBeAccessedByLayers("rules", "acts", "core");

    @ArchTest
    static final ArchRule NO_CYCLES_IN_THE_MASTER =
            slices().matching("org.haarbiter.master.(*)..").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule NO_CYCLES_IN_THE_AGENT =
            slices().matching("org.haarbiter.agent.(**)").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule NO_CYCLES_IN_THE_MEMBER_SERVICE =
            slices().matching("org.haarbiter.member.(*)..").should().beFreeOfCycles();
}
