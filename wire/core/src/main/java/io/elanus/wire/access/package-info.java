/// What of the contract is about access: the names of privileges ([Privileges]) and which one each
/// call needs ([Operation]).
@NullMarked
package io.elanus.wire.access;

import org.jspecify.annotations.NullMarked;
