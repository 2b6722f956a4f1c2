package org.haarbiter.common.api;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Marks a record whose components are all required, because none has a sensible default. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@interface AllFieldsRequired {}
