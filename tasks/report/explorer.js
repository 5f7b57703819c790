// Lets the reader of a report choose what its chart shows. The parts come from charts/views.py.
"use strict";
(() => {
  const page = JSON.parse(document.getElementById("views").textContent);
  const [form, figure] = ["controls", "view"].map((id) => document.getElementById(id));
  const roles = ["x", "color", "columns", "rows"].map((name) => form.elements[name]);
  const { metric: metricChoice, map: mapChoice } = form.elements;
  let drawn = Promise.resolve();

  // The same as Views.specification.
  function specification(metric, view) {
    const x = page.factors[view.x];
    const panels = view.panels.map((k) => page.factors[k]);
    const colour = view.color === null ? page.no_colour : page.factors[view.color];
    const used = page.factors.filter(
      (_, k) => view.kind === "scatter" || [view.x, view.color, ...view.panels].includes(k),
    );
    const parts = {
      x: x.x, bin: x.bin, effect: x.effect, across: x.across, group: x.group, is_on_line: x.is_on_line,
      color: colour.color, dash: colour.dash, down: colour.down, offset: colour.offset,
      axis: metric.axis, scale: metric.scale, ticks: metric.ticks, shades: metric.shades, format: metric.format,
      runs_opacity: metric.runs_opacity, mean_opacity: metric.mean_opacity,
      keys: used.flatMap((factor) => factor.keys),
      tooltip: [...used.map((factor) => factor.tooltip), ...metric.tooltip],
      cell_width: x.cell_width,
      cell_height: colour.cell_height,
      is_labelled: x.is_small && colour.is_small && !panels.length ? "isValid(datum.mean)" : "false",
    };
    if (view.kind === "curves") parts.keys.push(x.group);
    const names = (places) => places.map((k) => page.factors[k].name).join(", ");
    const hidden = x.partners.filter((k) => !used.includes(page.factors[k]));
    const averaged = hidden.filter((k) => x.averaged.includes(k) || view.kind === "map");
    const apart = hidden.filter((k) => !averaged.includes(k));
    let note = averaged.length ? `mean over ${names(averaged)}` : metric.notes[view.kind];
    if (apart.length) note += `; a separate curve for each ${names(apart)}`;
    const kind = view.kind === "curves" ? x.curves : view.kind;
    const text = kind === "map" ? metric.map_title : metric.title;
    const { layer, transform } = JSON.parse(JSON.stringify(page.templates[kind]), (_, value) =>
      typeof value === "string" && value.startsWith("$") ? parts[value.slice(1)] : value,
    );
    const [width, height] = page.sizes[panels.length];
    const panel = { layer, width, height };
    const whole = { transform, title: { text, subtitle: [`${note}; ${metric.size}`] } };
    if (panels.length === 2) {
      return { ...whole, facet: { column: panels[0].panel, row: panels[1].panel }, spec: panel };
    }
    return { ...whole, ...(panels.length ? { facet: panels[0].panel, columns: 4, spec: panel } : panel) };
  }

  function rowsOf(metric) {
    const columns = Object.entries({ ...page.cells, ...metric.columns });
    return page.cells.label.map((_, k) => Object.fromEntries(columns.map(([name, all]) => [name, all[k]])));
  }

  function showCommand(metric, view) {
    const line = document.getElementById("command");
    if (!line) return;
    const quoted = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`);
    const option = (flag, value) => `--${flag}${value.startsWith("-") ? "=" : " "}${quoted(value)}`;
    const of = (flag, k) => (k === null ? [] : option(flag, page.factors[k].name));
    const code = line.querySelector("code");
    const words = [of("x", view.x), option("y", metric.name), of("color", view.color)];
    words.push(view.panels.map((k) => of("facet", k)), view.kind === "map" ? "--kind heatmap" : []);
    code.textContent = [code.dataset.start, ...words.flat()].join(" ");
    line.hidden = false;
  }

  async function draw(before) {
    const [x, color, ...panels] = roles.map((role) => (role.value === "" ? null : Number(role.value)));
    mapChoice.disabled = color === null;
    const kind = !page.is_grid ? "scatter" : mapChoice.checked && color !== null ? "map" : "curves";
    const metric = page.metrics[metricChoice.value];
    const view = { kind, x, color, panels: panels.filter((k) => k !== null) };
    const spec = specification(metric, view);
    showCommand(metric, view);
    before?.finalize();
    const result = await embedChart(figure, { ...spec, data: { values: rowsOf(metric) } }, page.config);
    figure.setAttribute("aria-label", `${spec.title.text}: ${spec.title.subtitle}`);
    if (page.is_grid) document.getElementById("lead")?.remove();
    return result;
  }

  function update(changed) {
    if (roles.includes(changed)) {
      // A factor has one role, so two roles swap theirs. The axis always has one.
      const other = roles.find((role) => role !== changed && role.value && role.value === changed.value);
      if (other) other.value = changed.dataset.before;
      for (const role of roles) if (role.selectedIndex < 0) role.value = "";
      if (!roles[0].value) {
        const order = [...roles[0].options].map((option) => option.value).filter((k) => k !== changed.value);
        roles[0].value = order.find((k) => roles.every((role) => role.value !== k)) ?? order[0];
        for (const role of roles.slice(1)) if (role.value === roles[0].value) role.value = "";
      }
    }
    for (const role of roles) role.dataset.before = role.value;
    figure.setAttribute("aria-busy", "true");
    const latest = (drawn = drawn.then(draw));
    latest.then(() => figure.setAttribute("aria-busy", latest !== drawn));
  }

  const { usual } = page.metrics[0];
  page.metrics.forEach((metric, k) => metricChoice.add(new Option(metric.name, k)));
  roles.forEach((role, place) => {
    if (place) role.add(new Option("none", ""));
    page.factors.forEach((factor, k) => (place < 2 || factor.panel) && role.add(new Option(factor.name, k)));
    role.value = [usual.x, usual.color, ...usual.panels][place] ?? "";
    role.parentElement.hidden = page.factors.length < Math.max(2, place) || role.length < 2;
  });
  mapChoice.checked = usual.kind === "map";
  mapChoice.parentElement.hidden = !page.has_map || page.factors.length < 2;
  form.hidden = false;
  form.addEventListener("change", (event) => update(event.target));
  update(null);
})();
