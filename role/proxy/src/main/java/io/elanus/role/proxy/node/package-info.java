/// One class per kind of client operation; start at ProxyNode.
@NullMarked
package io.elanus.role.proxy.node;

import org.jspecify.annotations.NullMarked;
