// The route, which is the URL's fragment, as in #/collection?db=default&name=docs, and the question before the user leaves it.

import {useEffect, useLayoutEffect, useState} from './ui.js';

let pendingQuestion;

/**
 * While `question` is set, the user must confirm it before a link, Back or Forward leaves the route. A reload, or closing the
 * tab, brings up the browser's own question.
 */
export function useLeaveQuestion(question) {
  useLayoutEffect(() => {
    if (!question) return undefined;
    const ask = event => event.preventDefault();
    pendingQuestion = question;
    addEventListener('beforeunload', ask);
    return () => {
      pendingQuestion = undefined;
      removeEventListener('beforeunload', ask);
    };
  }, [question]);
}

/** Returns {name, params}. */
export function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const update = event => {
      // The address has already changed, and the event cannot be canceled.
      if (pendingQuestion && !confirm(pendingQuestion)) history.pushState(null, '', event.oldURL);
      else setHash(location.hash);
    };
    addEventListener('hashchange', update);
    setHash(location.hash);
    return () => removeEventListener('hashchange', update);
  }, []);
  const [, name, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash);
  return {name, params: Object.fromEntries(new URLSearchParams(query))};
}
