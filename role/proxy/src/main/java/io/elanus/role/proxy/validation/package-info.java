/// Validates names, schemas, index parameters and limits before any work is done (rule R-10).
///
/// The main entry points are [NameValidator], [SchemaValidator], [IndexParamsResolver] and
/// [ReadLimits]. Validators call no other role and throw on the first violation. Error codes,
/// messages (including their misspellings) and the order of checks follow Milvus, because clients
/// match on them.
@NullMarked
package io.elanus.role.proxy.validation;

import org.jspecify.annotations.NullMarked;
