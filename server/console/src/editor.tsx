import { acceptCompletion, autocompletion, closeBrackets } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { PostgreSQL, sql } from "@codemirror/lang-sql";
import { HighlightStyle, bracketMatching, syntaxHighlighting } from "@codemirror/language";
import { Compartment } from "@codemirror/state";
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { ownKey } from "./api";

/** Columns by schema and table. */
export type Names = Record<string, Record<string, string[]>>;

const language = new Compartment();

const LOOK = [
  EditorView.theme({
    "&": { height: "220px", fontSize: "13.5px" },
    "&.cm-focused": { outline: "none" },
    ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.6" },
    ".cm-content": { caretColor: "var(--text)", padding: "10px 0" },
    ".cm-gutters": { background: "transparent", color: "var(--quiet)", border: "none", paddingLeft: "8px" },
    ".cm-tooltip": { background: "var(--card)", border: "1px solid var(--line)", borderRadius: "6px" },
  }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: [tags.keyword, tags.typeName], color: "var(--accent)" },
      { tag: tags.string, color: "var(--good)" },
      { tag: [tags.number, tags.bool, tags.null], color: "var(--warn)" },
      { tag: tags.comment, color: "var(--quiet)" },
    ]),
  ),
];

/** The selection, or else all. */
export function chosenText(view: EditorView): { text: string; from: number } {
  const { from, to } = view.state.selection.main;
  return from === to ? { text: view.state.doc.toString(), from: 0 } : { text: view.state.sliceDoc(from, to), from };
}

export function Editor({
  view,
  names,
  run,
}: {
  view: { current: EditorView | null };
  names?: Names;
  run: () => void;
}): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const latest = useRef(run);
  latest.current = run;

  useEffect(() => {
    // In a shadow root its styles need no exception from the content security policy.
    const root = place.current?.attachShadow({ mode: "open" });
    const keys = [
      { key: "Mod-Enter", run: () => (latest.current(), true) },
      { key: "Tab", run: acceptCompletion },
      ...defaultKeymap,
      ...historyKeymap,
    ];
    const made = new EditorView({
      root,
      parent: root,
      doc: sessionStorage.getItem(ownKey("draft")) ?? "",
      extensions: [
        LOOK,
        EditorView.lineWrapping,
        keymap.of(keys),
        language.of(sql({ dialect: PostgreSQL })),
        [
          history(),
          lineNumbers(),
          autocompletion(),
          bracketMatching(),
          closeBrackets(),
          placeholder("SELECT * FROM sharddb.ranges"),
        ],
        EditorView.contentAttributes.of({ "aria-label": "SQL" }),
        EditorView.updateListener.of(
          (update) => update.docChanged && sessionStorage.setItem(ownKey("draft"), update.state.doc.toString()),
        ),
      ],
    });
    view.current = made;
    made.focus();
    return () => made.destroy();
  }, []);

  useEffect(() => {
    view.current?.dispatch({
      effects: language.reconfigure(
        sql({ dialect: PostgreSQL, schema: names, defaultSchema: "public", upperCaseKeywords: true }),
      ),
    });
  }, [names]);
  return <div class="editor" ref={place} />;
}
