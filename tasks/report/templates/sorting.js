// Sorts the table of points by a column when its head is clicked. Cells without a number go last.
"use strict";
for (const table of document.querySelectorAll("#points table")) {
  const heads = [...table.tHead.rows[0].cells];
  const numberIn = (cell) => parseFloat(cell.textContent.replaceAll(",", "").replace("−", "-"));
  heads.forEach((head, column) => {
    const button = document.createElement("button");
    button.append(...head.childNodes);
    head.append(button);
    button.addEventListener("click", () => {
      const sign = head.ariaSort === "ascending" ? -1 : 1;
      const rows = [...table.tBodies[0].rows].sort((one, other) => {
        const cells = [one.cells[column], other.cells[column]];
        const [a, b] = cells.map(numberIn);
        if (isNaN(a) !== isNaN(b)) return isNaN(a) ? 1 : -1;
        return sign * (a - b || cells[0].textContent.localeCompare(cells[1].textContent, "en", { numeric: true }));
      });
      table.tBodies[0].append(...rows);
      for (const each of heads) each.ariaSort = null;
      head.ariaSort = sign > 0 ? "ascending" : "descending";
    });
  });
}
