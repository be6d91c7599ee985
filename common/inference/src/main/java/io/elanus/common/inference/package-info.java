/// Models, asked over HTTP or run here ([io.elanus.engine.model]): they embed texts
/// ([TextEmbeddings]) and rank hits by them ([TextReranker]).
@NullMarked
package io.elanus.common.inference;

import org.jspecify.annotations.NullMarked;
