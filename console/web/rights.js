// Decides what to offer to the user. The servers enforce the rights; this only avoids offers that would be refused.

// may reports whether the user has a right on a table, or on the cluster. Without logins, neither lists any rights.
export const may = (right, {rights}) => rights?.split(',').includes(right) ?? true;

// refusalOf returns why the user cannot make a change that requires a right on a table or on the cluster, or ''.
export const refusalOf = (cluster, right, scope = cluster) =>
  cluster.may_change || (may(right, scope) ? '' : `You do not have the ${right} right, which changes here require.`);

// mayCreate reports whether the user may create a table of some name.
export const mayCreate = cluster => may('create', {rights: cluster.rights_anywhere});

export const readableTables = cluster => cluster.tables.filter(table => may('read', table));
