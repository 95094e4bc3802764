// Repeats requests, and tracks whether the data that they have fetched is still current.
import {useCallback, useEffect, useRef, useState} from './lib/preact.js';

// A slow request is repeated less often, to spare a busy cluster, but after no more than longestPause.
const longestPause = 5000;
const pauseAfterFailure = 2000;
// Data is outdated if the next response is overdue by this many milliseconds.
const grace = 10_000;

// outdated maps each poll whose data is no longer current to the reason.
const outdated = new Map();
let announce = () => {};

function mark(poll, reason) {
  if (reason) outdated.set(poll, reason);
  else outdated.delete(poll);
  announce([...outdated.values()][0] ?? '');
}

// useOutdated returns why some data on the page is no longer current, or '' if all of it is. Only the frame around
// the pages calls it, so a page needs no code of its own for this.
export function useOutdated() {
  const [reason, setReason] = useState('');
  announce = setReason;
  return reason;
}

// usePoll calls ask repeatedly while the page is visible, and keeps the last data if a call fails. After a slow call,
// it pauses for backoff times the duration of that call.
export function usePoll(ask, seconds, inputs = [], {backoff = 5} = {}) {
  const [state, setState] = useState({data: null, error: ''});
  const again = useRef(() => {});
  useEffect(() => {
    let timer, expiry, latest = 0, hasData = false;
    const poll = async () => {
      clearTimeout(timer);
      if (document.hidden) return;
      const number = ++latest, start = performance.now();
      const {data, failure} = await ask().then(data => ({data}), failure => ({failure}));
      if (number !== latest) return;
      const slow = Math.min(longestPause, backoff * (performance.now() - start));
      const pause = Math.max(seconds * 1000, failure ? pauseAfterFailure : slow);
      clearTimeout(expiry);
      if (failure) {
        setState(old => ({data: old.data, error: failure.message, status: failure.status}));
        if (hasData) mark(poll, failure.message);
      } else {
        hasData = true;
        setState({data, error: ''});
        mark(poll, '');
        expiry = setTimeout(() => mark(poll, 'this server has not responded in time'), pause + grace);
      }
      timer = setTimeout(poll, pause);
    };
    again.current = poll;
    setState({data: null, error: ''});
    poll();
    document.addEventListener('visibilitychange', poll);
    return () => {
      latest++; // discards the response to a call in progress
      again.current = () => {};
      clearTimeout(timer);
      clearTimeout(expiry);
      mark(poll, '');
      document.removeEventListener('visibilitychange', poll);
    };
  }, inputs);
  return {...state, refresh: useCallback(() => again.current(), [])};
}
