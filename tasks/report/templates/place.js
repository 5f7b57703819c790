// Keeps the reader's place when the dashboard replaces a report with a newer one: the scroll position,
// the open sections and the choices for the chart. The dashboard's window remembers them by the report's title.
"use strict";
(() => {
  if (!window.frameElement) return; // null also within a page of another origin
  const places = (parent.placesInReports ??= {});
  const before = JSON.parse(places[document.title] ?? "{}");
  const place = { ...before };
  const sections = [...document.querySelectorAll("details")];
  const controls = [...(document.getElementById("controls")?.elements ?? [])];
  const titleOf = (section) => section.querySelector("summary")?.textContent.replace(/[\d,]+/g, "");
  const choiceOf = (control) => (control.options ? control.selectedOptions[0]?.text : control.checked);

  function remember(part) {
    places[document.title] = JSON.stringify(Object.assign(place, part));
  }

  if (before.open) for (const section of sections) section.open = before.open.includes(titleOf(section));
  if (before.choices && controls.length) {
    for (const control of controls) {
      const choice = before.choices[control.name];
      const option = [...(control.options ?? [])].find((each) => each.text === choice);
      if (option) option.selected = true;
      if (!control.options) control.checked = Boolean(choice);
    }
    controls[0].form.dispatchEvent(new Event("change"));
  }

  // The page grows while its chart is drawn, so the position is set again until the reader acts.
  const growth = new ResizeObserver(() => scrollTo(0, place.top ?? 0));
  growth.observe(document.body);
  for (const kind of ["wheel", "pointerdown", "keydown"]) addEventListener(kind, () => growth.disconnect());

  addEventListener("scroll", () => {
    const isCutShort = scrollY < place.top && scrollY + innerHeight >= document.documentElement.scrollHeight - 1;
    if (!isCutShort) remember({ top: scrollY });
  });
  addEventListener("toggle", () => remember({ open: sections.filter((each) => each.open).map(titleOf) }), true);
  addEventListener("change", () => remember({ choices: Object.fromEntries(controls.map((each) => [each.name, choiceOf(each)])) }));
})();
