// Protects an unsaved edit from being discarded by a click elsewhere.
import {useLayoutEffect} from './lib/preact.js';
import {agree} from './parts.js';

let unsaved = false;

// useUnsaved declares whether the calling component holds an unsaved edit.
export function useUnsaved(edited) {
  useLayoutEffect(() => {
    unsaved = edited;
    return () => { unsaved = false; };
  }, [edited]);
}

// leaving calls leave, after asking the user if that would discard an edit. If the user declines, it calls stay.
export function leaving(leave, stay = () => {}) {
  if (!unsaved) leave();
  else agree({would: 'discard your unsaved edit'}, () => true).then(agreed => (agreed ? leave() : stay()));
}
