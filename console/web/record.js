// Reads and writes the record that is open in the editor. In each function, old is the record as it was opened, or
// null for a new record.
import {run, runLine, secondsUntil} from './api.js';
import {hex, rawOf} from './format.js';

// readRecord returns the current record, or null if there is none.
export async function readRecord({table, model}, key) {
  const {rows} = await runLine(model.get(key).Shell, table);
  return rows?.length ? model.record(rows[0]) : null;
}

const sameVersion = (a, b) => JSON.stringify(a?.version) === JSON.stringify(b?.version);

function conflict(old, current) {
  if (!old) return new Error('A record with this key already exists: search for it to edit it.');
  if (!current) return new Error('The record has expired or has been deleted since you opened it.');
  return new Error('Somebody else has changed the record since you opened it: open it again.');
}

// remainingTTL returns the TTL that leaves a record's expiry as it is, for a write that cannot keep the expiry itself.
async function remainingTTL({table}, {expires}) {
  if (expires) return secondsUntil(expires);
  const {rows} = await run(['envs', 'get'], table);
  if (rows.some(({key, value}) => key === 'default_ttl' && parseInt(value) !== 0)) {
    throw new Error("A record with an empty hash key cannot stay permanent, because every write to it gets the " +
      "table's default_ttl. Enter a TTL, or remove that setting first.");
  }
  return 0;
}

// attempts returns a function that performs a write and returns its code in each language. The user may call that
// function again after a failure. isDone reports whether a record is the result of the write.
function attempts(place, key, old, actionOf, isDone) {
  let inDoubt = false;
  return async () => {
    const conditional = place.model.isConditional(key);
    if (conditional || sameVersion(old, await readRecord(place, key))) {
      const action = await actionOf(conditional);
      const {ok} = await runLine(action.Shell, place.table).catch(error => {
        inDoubt ||= error.unknownOutcome;
        throw error;
      });
      if (ok) return action;
    }
    const current = await readRecord(place, key);
    if (inDoubt && isDone(current)) return actionOf(conditional); // only the response to an earlier attempt was lost
    throw conflict(old, current);
  };
}

// saving prepares the write of a value. If ttl is null, the record keeps its expiry.
export function saving(place, key, old, value, ttl) {
  const {model} = place;
  const actionOf = async conditional =>
    model.put(key, old, value, ttl === null && !conditional ? await remainingTTL(place, old) : ttl);
  const sameValue = model.sameValue ?? ((a, b) => hex(a) === hex(b));
  return attempts(place, key, old, actionOf, current => current && sameValue(rawOf(current.value), value));
}

// deleting prepares the deletion of a record.
export const deleting = (place, old) =>
  attempts(place, old.key, old, () => place.model.del(old.key, old), current => !current);
