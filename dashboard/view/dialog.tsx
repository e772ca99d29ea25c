/**
 * A dialog that confirms an action and shows its result. The native `<dialog>` traps the focus, and restores it on
 * closing.
 *
 * @module
 */

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "../feed/api.ts";

export interface DialogProps {
  readonly title: string;
  /** The label of the button that runs the action; `undefined`: it cannot run now. */
  readonly confirmLabel: string | undefined;
  readonly isDangerous?: boolean;
  readonly children: ComponentChildren;
  /** Shown while the action runs. */
  readonly progress?: ComponentChildren;
  /** Runs the action. Resolves to a message to show, or to `undefined` to close the dialog. */
  readonly onConfirm: (form: FormData) => Promise<string | undefined>;
  readonly onClose: () => void;
}

type DialogPhase =
  | { readonly at: "confirming" | "running" }
  | { readonly at: "done" | "failed"; readonly text: string };

export function Dialog(props: DialogProps): JSX.Element {
  const { title, confirmLabel, isDangerous = false, children, progress, onConfirm, onClose } =
    props;
  const [phase, setPhase] = useState<DialogPhase>({ at: "confirming" });
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  // On a phone the error may lie below the part of the dialog that is in view.
  useEffect(() => {
    if (phase.at === "failed") dialog.current?.scrollTo(0, dialog.current.scrollHeight);
  }, [phase]);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    setPhase({ at: "running" });
    try {
      const text = await onConfirm(form);
      if (text === undefined) dialog.current?.close();
      else setPhase({ at: "done", text });
    } catch (error) {
      setPhase({ at: "failed", text: messageOf(error) });
    }
  };
  const isBusy = phase.at === "running";
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onClose={onClose}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id="dialog-title">{title}</h2>
        {phase.at === "done" ? <p role="status">{phase.text}</p> : children}
        {isBusy && progress}
        {phase.at === "failed" && <p class="problem" role="alert">{phase.text}</p>}
        <footer>
          <button type="button" onClick={() => dialog.current?.close()}>
            {phase.at === "confirming" || phase.at === "failed" ? "Cancel" : "Close"}
          </button>
          {phase.at !== "done" && confirmLabel !== undefined && (
            <button type="submit" class={isDangerous ? "danger" : "strong"} disabled={isBusy}>
              {isBusy ? "In progress …" : confirmLabel}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  );
}
