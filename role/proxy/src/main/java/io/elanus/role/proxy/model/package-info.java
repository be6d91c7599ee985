/// Models, asked over HTTP or run here ([io.elanus.engine.model]): they embed texts
/// ([TextEmbeddings]) and rank hits by them ([TextRanking]).
@NullMarked
package io.elanus.role.proxy.model;

import org.jspecify.annotations.NullMarked;
