package org.haarbiter.common.api;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Marks a record whose components must all be given: none of them has a sensible default. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@interface AllFieldsRequired {}
