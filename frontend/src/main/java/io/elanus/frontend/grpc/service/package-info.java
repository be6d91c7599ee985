@NullMarked
package io.elanus.frontend.grpc.service;

import org.jspecify.annotations.NullMarked;
